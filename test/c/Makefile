# Tests and benchmarks of the code that does not use PostgreSQL.
#
#   make check          tests kernels and codes, for each instruction set of this CPU
#   make check-asan     the same under AddressSanitizer and UBSan
#   make check-neon     the NEON kernels, cross-compiled and run by qemu; does nothing if these are not installed
#   make bench          measures the time of each kernel
CC = gcc
CFLAGS = -O2 -g -Wall -Wextra -Werror
ALL_CFLAGS = -std=gnu11 -I../../src $(CFLAGS)
NEON_CC = aarch64-linux-gnu-gcc
NEON_RUN = qemu-aarch64
DISTANCE = $(wildcard ../../src/distance/*.c)
CODE = $(filter-out %/kmeans.c,$(wildcard ../../src/quantize/*.c))
HEADERS = $(wildcard *.h ../../src/distance/*.h ../../src/quantize/*.h)
B = build
TESTS = kernels_test distance_test codes_test verify_test

check: $(TESTS:%=$B/%)
	for t in $^; do $$t || exit 1; done

check-asan: $(TESTS:%=$B/asan/%)
	for t in $^; do $$t quick || exit 1; done

check-neon:
	@if command -v $(NEON_CC) $(NEON_RUN) >/dev/null; then $(MAKE) $(TESTS:%=neon-%); else \
		echo "ok NEON: skipped, $(NEON_CC) or $(NEON_RUN) is missing"; fi
neon-%: $B/neon/%
	$(NEON_RUN) $< quick

bench: $B/kernels_bench
	$B/kernels_bench

$B/kernels_test $B/asan/kernels_test $B/neon/kernels_test: kernels_test.c $(DISTANCE)
$B/distance_test $B/asan/distance_test $B/neon/distance_test: distance_test.c $(DISTANCE)
$B/codes_test $B/asan/codes_test $B/neon/codes_test: codes_test.c $(DISTANCE) $(CODE)
$B/verify_test $B/asan/verify_test $B/neon/verify_test: verify_test.c $(DISTANCE) $(CODE)
$B/kernels_bench: ../../bench/kernels.c $(DISTANCE)
$B/%: $(HEADERS)
	@mkdir -p $(@D)
	$(CC) $(ALL_CFLAGS) -o $@ $(filter %.c,$^) -lm
$B/asan/%: $(HEADERS)
	@mkdir -p $(@D)
	$(CC) $(ALL_CFLAGS) -fsanitize=address,undefined -fno-sanitize-recover=all -o $@ $(filter %.c,$^) -lm
$B/neon/%: $(HEADERS)
	@mkdir -p $(@D)
	$(NEON_CC) $(ALL_CFLAGS) -static -o $@ $(filter %.c,$^) -lm

clean:
	rm -rf $B

.PHONY: check check-asan check-neon bench clean
