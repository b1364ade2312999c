# Tests and benchmarks of the code that does not use PostgreSQL.
#
#   make check          tests kernels and codes, for each instruction set of this CPU
#   make check-asan     the same under AddressSanitizer and UBSan
#   make check-neon     the NEON kernels, cross-compiled and run by qemu, if these are installed
#   make check-avx512   the AVX-512 kernels, emulated by SIMDe, if this CPU has AVX2
#   make bench          measures the time of each kernel
CC = gcc
# -g1 is enough for stack traces, and compiles faster than -g.
CFLAGS = -O2 -g1 -Wall -Wextra -Werror
ALL_CFLAGS = -std=gnu2x -I../../src $(CFLAGS) $(VARIANT_CFLAGS)
# With -O2, compiling the instrumented code takes longer than running it.
SANITIZE = -Og -fsanitize=address,undefined -fno-sanitize-recover=all
NEON_CC = aarch64-linux-gnu-gcc
NEON_RUN = qemu-aarch64
SOURCES = $(filter-out %/kmeans.c,$(wildcard ../../src/distance/*.c ../../src/quantize/*.c))
HEADERS = $(wildcard *.h ../../src/distance/*.h ../../src/quantize/*.h)
B = build
OBJECTS = $(SOURCES:../../src/%.c=$B/%.o)
TESTS = kernels_test distance_test codes_test fastscan_test one_bit_test verify_test centroids_test

check: $(TESTS:%=$B/%)
	for t in $^; do $(RUN) $$t $(MODE) || exit 1; done

check-asan:
	$(MAKE) check B=$B/asan VARIANT_CFLAGS='$(SANITIZE)' MODE=quick

check-neon:
	@if command -v $(NEON_CC) >/dev/null && command -v $(NEON_RUN) >/dev/null; then \
		$(MAKE) check B=$B/neon CC=$(NEON_CC) VARIANT_CFLAGS=-static RUN=$(NEON_RUN) MODE=quick; \
	else echo "skip NEON: $(NEON_CC) or $(NEON_RUN) is missing"; fi

check-avx512:
	@if $(CC) -march=native -dM -E - </dev/null | grep __AVX2__ >/dev/null; then \
		$(MAKE) check B=$B/avx512 EMULATE_AVX512=1 MODE=quick; \
	else echo "skip AVX-512: its emulation needs a CPU with AVX2"; fi

ifdef EMULATE_AVX512
$B/distance/distance.o: VARIANT_CFLAGS += '-D__builtin_cpu_supports(feature)=1'
$B/distance/kernels_avx512.o: VARIANT_CFLAGS += -include avx512_emulation.h \
	-mavx2 -mfma -mf16c -Wno-psabi -g0
endif

bench: $B/kernels_bench
	$B/kernels_bench

$(OBJECTS): $B/%.o: ../../src/%.c $(HEADERS) Makefile
	@mkdir -p $(@D)
	$(CC) $(ALL_CFLAGS) -c -o $@ $<
$(TESTS:%=$B/%): $B/%: %.c
$B/kernels_bench: ../../bench/kernels.c
$(TESTS:%=$B/%) $B/kernels_bench: $(OBJECTS)
	$(CC) $(ALL_CFLAGS) -o $@ $(filter %.c,$^) $(OBJECTS) -lm

clean:
	rm -rf $B

.PHONY: check check-asan check-neon check-avx512 bench clean
