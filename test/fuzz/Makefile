# Fuzzes the functions that parse numbers and vectors and read values from tables, with libFuzzer,
# AddressSanitizer and UBSan. It needs no server. `test/tools/deps fuzz` installs the compiler.
# test/t/063_invalid_input.pl tests text and binary input.
#
#   make check FUZZ_SECONDS=12      prints "ok fuzz NAME" or "not ok fuzz NAME"
#
# FUZZ_SECONDS is the time for each target, and FUZZ_JOBS the number that run in parallel.
CLANG = clang
CFLAGS = -std=gnu2x -O1 -g -Wall -Wextra -I../../src \
	-fsanitize=fuzzer,address,undefined -fno-sanitize-recover=all
FUZZ_SECONDS = 12
FUZZ_JOBS = 2
B = build
TARGETS = float stored vector
PARSER = ../../src/type/parse_float.c ../../src/type/parse_vector.c
DISTANCE = $(wildcard ../../src/distance/*.c)
HEADERS = $(wildcard *.h ../../src/distance/*.h) \
	../../src/type/parse_float.h ../../src/type/parse_vector.h ../../src/type/stored_form.h

check:
	@$(MAKE) --no-print-directory -k -j$(FUZZ_JOBS) $(TARGETS:%=run-%)

$B/%_fuzz: %_fuzz.c $(PARSER) $(DISTANCE) $(HEADERS) Makefile
	@mkdir -p $B
	$(CLANG) $(CFLAGS) -o $@ $< $(PARSER) $(DISTANCE) -lm

run-%: $B/%_fuzz
	@mkdir -p $B/found-$*
	@if $< -seed=$(or $(HNSWC_SEED),1) -max_total_time=$(FUZZ_SECONDS) -max_len=256 \
		-artifact_prefix=$B/ $B/found-$* corpus/$* >$B/$*.log 2>&1; then \
		echo "ok fuzz $*: $$(sed -n 's/^Done \([0-9]*\) runs.*/\1 runs/p' $B/$*.log)"; else \
		tail -n 40 $B/$*.log; echo "not ok fuzz $*"; exit 1; fi

clean:
	rm -rf $B

.PHONY: check clean
.PRECIOUS: $B/%_fuzz
