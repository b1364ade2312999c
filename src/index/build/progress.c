/*
 * progress.c: reports the progress of CREATE INDEX in pg_stat_progress_create_index.
 *
 * Within a phase, the number of rows done never decreases. If it exceeds the expected number, that
 * is raised. The process that runs CREATE INDEX reports the rows of all processes.
 */
#include "postgres.h"

#include "index/build/build.h"
#include "commands/progress.h"
#include "pgstat.h"

StaticAssertDecl(PHASE_TRAIN == PROGRESS_CREATEIDX_SUBPHASE_INITIALIZE,
				 "PostgreSQL knows the first phase");

/* Last reported values of the current build. */
static uint64 expected;
static uint64 done;
static int round_number; /* these two: see progress_round() */
static int nrounds = 1;

char *
hnswbuildphasename(int64 phase)
{
	switch (phase)
	{
		case PHASE_TRAIN:
			return "learning codes from a sample";
		case PHASE_SORT:
			return "sorting rows by region";
		case PHASE_WRITE:
			return "writing pages";
		case PHASE_PARTITION:
			return "assigning rows to partitions";
		case PHASE_COMPARE:
			return "comparing rows within partitions";
		case PHASE_SELECT:
			return "selecting neighbors";
		case PHASE_INSERT:
			return "inserting upper layers";
		case PHASE_CONNECT:
			return "connecting unreachable rows";
		case PHASE_MEASURE:
			return "measuring searches";
		case PHASE_LOG:
			return "logging pages";
		default:
			return NULL;
	}
}

void
progress_phase(BuildPhase phase)
{
	pgstat_progress_update_param(PROGRESS_CREATEIDX_SUBPHASE, phase);
	progress_round(0, 1);
}

void
progress_round(int number, int count)
{
	round_number = number;
	nrounds = count;
}

static void
report(void)
{
	const int params[] = {PROGRESS_CREATEIDX_TUPLES_DONE, PROGRESS_CREATEIDX_TUPLES_TOTAL};
	int64 values[] = {(int64) done, (int64) expected};

	pgstat_progress_update_multi_param(lengthof(params), params, values);
}

void
progress_expect(double rows)
{
	expected = (uint64) rows;
	done = 0;
	report();
}

void
progress_rows(uint64 rows)
{
	done = Max(done, rows);
	expected = Max(expected, done);
	report();
}

void
progress_input(uint64 read, uint64 total)
{
	const int params[] = {PROGRESS_SCAN_BLOCKS_DONE, PROGRESS_SCAN_BLOCKS_TOTAL};
	int64 values[] = {(int64) ((round_number * total + read) / BLCKSZ),
					  (int64) (nrounds * total / BLCKSZ)};

	pgstat_progress_update_multi_param(lengthof(params), params, values);
}

void
progress_end(uint64 rows)
{
	done = expected = rows;
	report();
}
