# hnswc, built by PGXS.
#
#   make && make install     installs hnswc and hnswc_pgvector; needs the server's headers
#   make install-vector      also installs it as "vector", for clients on servers without pgvector
#   make uninstall           removes all files
#
#   make demo [KEEP=1]       searches words by meaning; KEEP=1 leaves the server running
#   make test                runs the main tests in temporary clusters; installs missing packages
#   make test-all            runs each SQL, isolation, TAP and C test once, and the clients
#   make test-long           runs random tests longer, and fuzzers, valgrind and the benchmarks
#   make test-endurance      runs an hour of load and kills, random queries and corrupted files
#   make coverage            measures the line coverage of src/
#   make test-extensions     runs searches beside TimescaleDB, pgbouncer and others, in a chroot
#   make test-versions       runs the tests with PostgreSQL 15 to 19; for ARGS see test/README.md
#   make test-packages       tests the packages, pgxn, the Dockerfile, pg_upgrade and the demo
#   make installcheck        runs SQL, isolation and TAP tests in a running server with hnswc
#   make bench ARGS='...'    measures speed and recall; see bench/README.md
#
#   make deb                 builds Debian packages in dist/
#   make dist                builds the archive for PGXN in dist/
#
# PG_CONFIG=... chooses the server, and WERROR=1 treats warnings as errors. See CONTRIBUTING.md.

EXTENSION = hnswc
EXTVERSION := $(shell sed -n "s/^default_version = '\(.*\)'/\1/p" hnswc.control)
MODULE_big = hnswc
OBJS = $(patsubst %.c,%.o,$(filter-out src/alias/% src/library_pgvector.c, \
	$(sort $(wildcard src/*.c src/*/*.c src/*/*/*.c))))

# The install scripts consist of several parts.
PARTS = $(patsubst %,sql/%.sql,preamble vector halfvec sparsevec int8vec bit hnsw key_columns \
	ivfflat ivfflat_keys inverted inverted_keys bm25 max_sim mmr index_functions unused_support)
DATA_built = sql/built/hnswc--$(EXTVERSION).sql
# The update scripts, which never change after their release. Those of the other names follow.
# The first one is not installed, because it needs C functions that only 0.5.0 had.
DATA = $(filter-out %--0.4.0--0.5.0.sql,$(wildcard sql/hnswc--*--*.sql))

# The extension "vector" has the same objects. Its version is pgvector's 0.8, followed by that of
# hnswc: 0.8.10000 is 1.0.0.
VECTOR_VERSION := 0.8.$(shell echo $(EXTVERSION) | \
	awk -F. '{ print 10000 * $$1 + 100 * $$2 + $$3 }')
VECTOR_COMMENT = hnswc under the name of pgvector: vector search and BM25 keyword search
# $(call synonyms,VERSION,OTHERS): the update scripts that give a version other numbers.
synonyms = $(foreach v,$(2),sql/built/vector--$(1)--$(v).sql sql/built/vector--$(v)--$(1).sql)
# Migrations may name these. They install the current objects.
PGVECTOR_VERSIONS = $(addprefix 0.7.,0 1 2 3 4) $(addprefix 0.8.,0 1 2 3 4 5 6 7) 1.0.0
# With these numbers, a database may have the objects of an earlier release. Only releases before
# 1.0.0 have a second number, 1.0.N.
VECTOR_EARLIER = 0.8.400 1.0.400 0.8.500 1.0.500 0.8.600 1.0.600 0.8.10000 0.8.10100 \
	0.8.10200 0.8.10300 $(PGVECTOR_VERSIONS)
VECTOR_SYNONYMS = $(call synonyms,$(VECTOR_VERSION),$(VECTOR_EARLIER))
VECTOR_FILES = sql/built/vector.control sql/built/vector--$(VECTOR_VERSION).sql $(VECTOR_SYNONYMS)
VECTOR_LIBRARY = src/alias/vector$(DLSUFFIX)

# The library does not depend on the CPU of the build: it chooses instruction sets at run time.
PG_CPPFLAGS = -I$(srcdir)/src
# gnu2x is C23, under the name that Debian 12's compiler also knows.
PG_CFLAGS = -std=gnu2x -Wextra -Wno-unused-parameter -Wno-sign-compare \
	-Wno-missing-field-initializers $(if $(WERROR),-Werror) -MMD -MP
SHLIB_LINK = -lm
# Without this, the library might call another module's functions that have the same names.
# The version scripts prevent the opposite.
ifneq ($(shell uname -s),Darwin)
SHLIB_LINK += -Wl,-Bsymbolic -Wl,--version-script=$(filter %.map,$^)
endif
EXTRA_CLEAN = $(OBJS:.o=.d) $(VECTOR_FILES) $(VECTOR_LIBRARY) src/alias/vector.[od]

# No test may have the name of a file in sql/: pg_regress 15 would run that instead.
REGRESS = $(patsubst test/sql/%.sql,%,$(sort $(wildcard test/sql/*.sql)))
REGRESS_OPTS = --inputdir=test --load-extension=hnswc
ISOLATION = $(patsubst test/specs/%.spec,%,$(sort $(wildcard test/specs/*.spec)))
ISOLATION_OPTS = --inputdir=test --outputdir=. --load-extension=hnswc
TAP_TESTS = $(if $(wildcard test/t/*.pl),1)
PROVE_TESTS ?= $(sort $(wildcard test/t/*.pl))
# With enable_seqscan = off, each query would be compiled for almost a second.
installcheck: export PGOPTIONS += -c jit=off

# No bitcode for the JIT compiler: inlined code could not call the functions that the library hides.
override with_llvm = no

PG_CONFIG ?= pg_config
PGXS := $(shell $(PG_CONFIG) --pgxs 2>/dev/null)
ifneq ($(wildcard $(PGXS)),)
include $(PGXS)
all: src/alias/vector.o $(VECTOR_LIBRARY)
# A running server may load a library at any moment, so the complete file is renamed into place.
INSTALL_SHLIB := replace() { new=$${2%.*}-new; \
	$(INSTALL_SHLIB) "$$1" "$$new" && mv -f "$$new" "$$2" || { rm -f "$$new"; false; }; }; replace
# It calls nothing of the C library, but Debian's packages have to be linked with that.
$(VECTOR_LIBRARY): override LDFLAGS_SL += $(if $(filter linux,$(PORTNAME)),-Xlinker --no-as-needed)
else
all install installcheck clean:
	@echo "$(PG_CONFIG) finds no server headers:" \
		"install postgresql-server-dev-NN, or set PG_CONFIG" >&2; exit 1
endif

# The install scripts, which psql refuses to run.
$(DATA_built): SCRIPT_EXTENSION = hnswc
$(VECTOR_FILES): SCRIPT_EXTENSION = vector
sql/built/hnswc--$(EXTVERSION).sql sql/built/vector--$(VECTOR_VERSION).sql: $(PARTS)
$(VECTOR_SYNONYMS): sql/not_pgvector.sql
$(VECTOR_EARLIER:%=sql/built/vector--%--$(VECTOR_VERSION).sql): sql/vector_update.sql $(DATA)
$(DATA_built) $(filter %.sql,$(VECTOR_FILES)): hnswc.control
	@mkdir -p sql/built
	{ printf '%s\n' '\echo Use "CREATE EXTENSION $(SCRIPT_EXTENSION)" to load this file. \quit' \
		'-- hnswc $(EXTVERSION)'; \
		awk 'FNR == 1 { print "" } /^include / { system("cat " $$2); next } { print; fflush() }' \
			$(filter-out $(DATA),$(filter %.sql,$^)); } >$@.tmp && mv $@.tmp $@
sql/built/vector.control: hnswc.control Makefile
	@mkdir -p sql/built
	sed "s/^comment = .*/comment = '$(VECTOR_COMMENT)'/; \
		s/^default_version = .*/default_version = '$(VECTOR_VERSION)'/" hnswc.control \
		>$@.tmp && mv $@.tmp $@

# PGXS does not track headers, so the compiler writes the dependencies to .d files.
-include $(OBJS:.o=.d)
$(OBJS) src/library_pgvector.o src/alias/vector.o: Makefile

# The extension "vector", for clients and dumps that create it. This never overwrites
# pgvector's files. $(call vector_files,-l) prints ours, and $(call vector_files,-L) all others.
extension_dir = $(DESTDIR)$(datadir)/extension
vector_files = \
	grep -s $(1) libdir/hnswc '$(DESTDIR)$(pkglibdir)'/vector.* '$(extension_dir)'/vector.control; \
	grep -s $(1) '^-- hnswc ' '$(extension_dir)'/vector--*.sql
.PHONY: install-vector uninstall-vector
install-vector: $(VECTOR_FILES) install
	@files=$$($(call vector_files,-L)); \
	if [ -n "$$files" ]; then \
		echo "pgvector is installed in this server," \
			"and hnswc under the name \"vector\" would take its place:" $$files >&2; \
		echo "Keep pgvector, and run CREATE EXTENSION hnswc_pgvector CASCADE in your database:" \
			"see docs/FRAMEWORKS.md. To replace pgvector, see docs/MIGRATION.md." >&2; \
		exit 1; fi
	@# PostgreSQL might choose a path through the scripts of an earlier release
	@rm -f $$(grep -sl '^-- hnswc ' '$(extension_dir)'/vector--*.sql)
	$(INSTALL_DATA) $(VECTOR_FILES) '$(extension_dir)/'
	$(INSTALL_SHLIB) $(VECTOR_LIBRARY) '$(DESTDIR)$(pkglibdir)/$(notdir $(VECTOR_LIBRARY))'
uninstall-vector:
	@files=$$($(call vector_files,-l)); \
		[ -z "$$files" ] || { echo rm -f $$files; rm -f $$files; }

# The extension hnswc_pgvector, which indexes pgvector's types. Its library differs in one object
# file.
BESIDE_OBJS = $(OBJS:src/library_hnswc.o=src/library_pgvector.o)
BESIDE_LIBRARY = hnswc_pgvector$(DLSUFFIX)
BESIDE_PARTS = $(patsubst %,sql/%.sql,hnsw key_columns ivfflat ivfflat_keys \
	inverted inverted_keys bm25 max_sim mmr index_functions)
BESIDE_UPDATES = $(DATA:sql/hnswc--%=sql/built/hnswc_pgvector--%)
BESIDE_FILES = sql/built/hnswc_pgvector.control sql/built/hnswc_pgvector--$(EXTVERSION).sql \
	$(BESIDE_UPDATES)
EXTRA_CLEAN += $(BESIDE_LIBRARY) $(BESIDE_FILES) src/library_pgvector.[od]
-include src/library_pgvector.d
.PHONY: install-beside
ifneq ($(wildcard $(PGXS)),)
all: $(BESIDE_LIBRARY) $(BESIDE_FILES)
install: install-beside
endif
$(shlib): src/library_hnswc.map
$(BESIDE_LIBRARY): $(BESIDE_OBJS) src/library_pgvector.map
	$(LINK.shared) -o $@ $(BESIDE_OBJS) $(LDFLAGS) $(LDFLAGS_SL) $(SHLIB_LINK)
sql/built/hnswc_pgvector--$(EXTVERSION).sql: $(BESIDE_PARTS)
# It has got the objects of 1.1.0 and 1.2.0 only with 1.3.0.
BESIDE_LATE = 1.0.0--1.1.0.sql 1.1.0--1.2.0.sql
sql/built/hnswc_pgvector--1.2.0--1.3.0.sql: $(addprefix sql/hnswc--,$(BESIDE_LATE) 1.2.0--1.3.0.sql)
$(filter-out $(addprefix %,$(BESIDE_LATE) 1.2.0--1.3.0.sql),$(BESIDE_UPDATES)): \
	sql/built/hnswc_pgvector--%: sql/hnswc--%
$(filter %.sql,$(BESIDE_FILES)): sql/pgvector.sql sql/pgvector.sed
	@mkdir -p sql/built
	{ cat $<; grep -hv '^[-\]' $(filter-out sql/pgvector.%,$^) /dev/null | \
		sed -E -f sql/pgvector.sed; } >$@.tmp && mv $@.tmp $@
sql/built/hnswc_pgvector.control: hnswc.control
	@mkdir -p sql/built
	sed "s|/hnswc|&_pgvector|; s/^relocatable = .*/requires = 'vector'/; \
		s/^comment = .*/comment = 'indexes of hnswc for the types of pgvector'/" $< \
		>$@.tmp && mv $@.tmp $@
install-beside: all installdirs
	$(INSTALL_SHLIB) $(BESIDE_LIBRARY) '$(DESTDIR)$(pkglibdir)/$(BESIDE_LIBRARY)'
	$(INSTALL_DATA) $(BESIDE_FILES) '$(extension_dir)/'

# The migration scripts. uninstall also removes files of other versions.
migrate_dir = $(DESTDIR)$(datadir)/contrib/hnswc
.PHONY: install-migrate uninstall-rest
install: install-migrate
install-migrate:
	$(MKDIR_P) '$(migrate_dir)'
	$(INSTALL_DATA) $(wildcard $(srcdir)/migrate/*.sql) '$(migrate_dir)/'
uninstall: uninstall-vector uninstall-rest
uninstall-rest:
	rm -f '$(extension_dir)'/hnswc--*.sql '$(migrate_dir)'/*.sql
	rm -f '$(extension_dir)'/hnswc_pgvector[.-]* '$(DESTDIR)$(pkglibdir)/$(BESIDE_LIBRARY)'
	-rmdir '$(migrate_dir)' 2>/dev/null || true

# The JIT compiler would use the bitcode of an earlier installation in place of this library.
.PHONY: uninstall-bitcode
install uninstall: uninstall-bitcode
uninstall-bitcode:
	$(call uninstall_llvm_module,$(MODULE_big))

# Debian packages and the archive for PGXN, in dist/.
.PHONY: deb dist
deb:
	@debian/build
dist:
	@mkdir -p dist
	git archive --format=zip --prefix=hnswc-$(EXTVERSION)/ -o dist/hnswc-$(EXTVERSION).zip HEAD
	@echo "dist/hnswc-$(EXTVERSION).zip"

.PHONY: help test test-all test-long coverage test-extensions test-versions
.PHONY: test-endurance test-packages demo bench
help:
	@sed -n '3,/^$$/s/^# \{0,1\}//p' $(firstword $(MAKEFILE_LIST))
test:
	@PG_CONFIG='$(PG_CONFIG)' test/run
test-all:
	@PG_CONFIG='$(PG_CONFIG)' test/run all
test-long:
	@PG_CONFIG='$(PG_CONFIG)' COPT= test/run valgrind python
	@PG_CONFIG='$(PG_CONFIG)' test/tools/bench
	@PG_CONFIG='$(PG_CONFIG)' HNSWC_SCALE=$(or $(HNSWC_SCALE),5) \
		HNSWC_SEED=$(or $(HNSWC_SEED),$$(date +%s)) test/run fuzz random
test-endurance:
	@PG_CONFIG='$(PG_CONFIG)' test/tools/endurance $(MINUTES)
coverage:
	@PG_CONFIG='$(PG_CONFIG)' test/tools/coverage $(ARGS)
test-extensions:
	@test/tools/extensions
test-versions:
	@test/tools/versions $(ARGS)
test-packages:
	@test/tools/packages
demo:
	@PG_CONFIG='$(PG_CONFIG)' KEEP='$(KEEP)' demo/run
bench:
	@PG_CONFIG='$(PG_CONFIG)' bench/run $(or $(ARGS),--help)
