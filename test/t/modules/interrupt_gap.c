/*
 * interrupt_gap.c: measures the longest CPU time between two checks for interrupts.
 *
 * A timer sets InterruptPending each millisecond. CHECK_FOR_INTERRUPTS() clears it again, and does
 * nothing else, because there is no reason for the interrupt.
 */
#include "postgres.h"

#include <time.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"

PG_MODULE_MAGIC;

/* Times are milliseconds of CPU time. */
static double start;
static volatile double pending_since;
static volatile double longest;
static TimeoutId timer;

static double
cpu_time(void)
{
	struct timespec now;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

static void
tick(void)
{
	double now = cpu_time();

	if (!InterruptPending)
		pending_since = now;
	longest = Max(longest, now - pending_since);
	InterruptPending = true;
}

PG_FUNCTION_INFO_V1(gap_begin);
Datum
gap_begin(PG_FUNCTION_ARGS)
{
	start = pending_since = cpu_time();
	timer = RegisterTimeout(USER_TIMEOUT, tick);
	enable_timeout_every(timer, GetCurrentTimestamp(), 1);
	PG_RETURN_VOID();
}

/* Returns the longest time without a check, and the whole time since gap_begin(). */
PG_FUNCTION_INFO_V1(gap_end);
Datum
gap_end(PG_FUNCTION_ARGS)
{
	disable_timeout(timer, false);
	PG_RETURN_TEXT_P(cstring_to_text(psprintf("%.1f %.1f", longest, cpu_time() - start)));
}
