# An image of PostgreSQL 17 with hnswc (--build-arg PG_MAJOR=15 for another version):
#
#   docker build -t hnswc .
#   docker run -e POSTGRES_PASSWORD=secret --shm-size=1g hnswc     then run CREATE EXTENSION hnswc, or vector
#
# An image with the extension only, for extension_control_path in PostgreSQL 18 and later (see
# docs/OPERATIONS.md). The target extension-vector also has the name "vector", so it must not be
# used together with pgvector's image:
#
#   docker build --target extension --build-arg PG_MAJOR=18 -t hnswc-extension .
#
# test/tools/packages runs the RUN lines, and tests the files of the COPY lines, without Docker.
ARG PG_MAJOR=17
FROM postgres:${PG_MAJOR} AS build
ARG PG_MAJOR
COPY . /tmp/hnswc
RUN apt-get update && \
	apt-get install -y --no-install-recommends make gcc libc6-dev "postgresql-server-dev-${PG_MAJOR}" && \
	make -C /tmp/hnswc clean && \
	make -C /tmp/hnswc -j"$(nproc)" && \
	make -C /tmp/hnswc DESTDIR=/own install && \
	make -C /tmp/hnswc DESTDIR=/vector install-vector && \
	for name in own vector; do \
		mkdir -p "/extension-$name/share" && \
		cp -r "/$name/usr/lib/postgresql/${PG_MAJOR}/lib" "/extension-$name/" && \
		cp -r "/$name/usr/share/postgresql/${PG_MAJOR}/extension" "/extension-$name/share/" || \
		exit; \
	done

FROM scratch AS extension
COPY --from=build /extension-own /

FROM scratch AS extension-vector
COPY --from=build /extension-vector /

FROM postgres:${PG_MAJOR}
COPY --from=build /vector /
