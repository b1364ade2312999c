/*
 * hnswc.c: initializes the library when PostgreSQL loads it.
 *
 * It chooses the SIMD kernels, defines the settings and index options, and installs the hooks.
 * Preloading the library is possible but not needed.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/xact.h"
#include "am/am.h"
#include "catalog/pg_am.h"
#include "catalog/pg_proc.h"
#include "distance/distance.h"
#include "fmgr.h"
#include "kinds.h"
#include "library.h"
#include "miscadmin.h"
#include "admin/admin.h"
#include "planner/planner.h"
#include "seed.h"
#include "store/store.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/syscache.h"

PG_MODULE_MAGIC;

extern PGDLLEXPORT void hnswc_loaded_as_vector(void);

static int simd_level = DISTANCE_AUTO;

/* In the order of DistanceLevel. */
static const struct config_enum_entry simd_level_options[] = {
	{"auto", DISTANCE_AUTO, false},     {"portable", DISTANCE_PORTABLE, false},
	{"neon", DISTANCE_NEON, false},     {"avx2", DISTANCE_AVX2, false},
	{"avx512", DISTANCE_AVX512, false}, {NULL, 0, false},
};

/* Accepts a level that the CPU does not support, with a warning: a lower level is used. */
static bool
simd_level_check(int *newval, void **extra, GucSource source)
{
	if (*newval != DISTANCE_AUTO && distance_kernels((DistanceLevel) *newval) == NULL &&
		!IsParallelWorker())
		ereport(
			source >= PGC_S_INTERACTIVE ? WARNING : LOG,
			(errmsg("this CPU does not support the value \"%s\" for parameter \"hnswc.simd_level\"",
					simd_level_options[*newval].name),
			 errdetail("The next lower level that the CPU supports is used instead."),
			 errhint("Run SHOW hnswc.simd_level to see the level in use.")));
	return true;
}

/* Chooses the kernels. PostgreSQL also calls this when the setting is defined. */
static void
simd_level_assign(int newval, void *extra)
{
	distance_init((DistanceLevel) newval);
}

/* Returns the level that is in use, which may be lower than the value of the setting. */
static const char *
simd_level_show(void)
{
	return distance->name;
}

/*
 * Returns true if the access method hnsw of this database belongs to pgvector. If our library is
 * preloaded for the whole server, it is loaded in databases with pgvector as well. Catalogs can
 * only be read in a transaction, so the result is false while shared_preload_libraries is
 * processed.
 */
static bool
database_has_pgvector(void)
{
	HeapTuple am;
	HeapTuple handler;
	bool found = false;

	if (!IsTransactionState() || !OidIsValid(MyDatabaseId))
		return false;
	am = SearchSysCache1(AMNAME, CStringGetDatum("hnsw"));
	if (!HeapTupleIsValid(am))
		return false;
	handler = SearchSysCache1(PROCOID, ObjectIdGetDatum(((Form_pg_am) GETSTRUCT(am))->amhandler));
	if (HeapTupleIsValid(handler))
	{
		bool isnull;
		Datum library = SysCacheGetAttr(PROCOID, handler, Anum_pg_proc_probin, &isnull);

		if (!isnull)
		{
			const char *path = TextDatumGetCString(library);
			const char *slash = strrchr(path, '/');

			found = strcmp(slash ? slash + 1 : path, "vector") == 0;
		}
		ReleaseSysCache(handler);
	}
	ReleaseSysCache(am);
	return found;
}

/*
 * Called by the library "vector" (alias/vector.c). Warns if this database expects pgvector's
 * functions in that library. An error would prevent connections if the library is preloaded.
 */
void
hnswc_loaded_as_vector(void)
{
	if (database_has_pgvector())
		ereport(WARNING,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this database has pgvector, but the server has hnswc in its place"),
				 errhint("Run migrate/pgvector_to_hnswc.sql: see docs/MIGRATION.md.")));
}

void
hnswc_init(void)
{
	/* pg_upgrade may load pgvector's library into a session that has preloaded ours */
	bool has_pgvector =
		this_library->follows_pgvector || IsBinaryUpgrade || database_has_pgvector();

	/*
	 * After an error, PostgreSQL calls this function again, but a setting cannot be defined twice.
	 * So from here on it must not read catalogs or be canceled, as it could be by any warning.
	 */
	HOLD_INTERRUPTS();
	DefineCustomEnumVariable("hnswc.simd_level",
							 "Sets the highest instruction set used to measure distances.",
							 "\"auto\" selects the highest instruction set that the CPU supports. "
							 "SHOW returns the instruction set in use.",
							 &simd_level, DISTANCE_AUTO, simd_level_options, PGC_USERSET, 0,
							 simd_level_check, simd_level_assign, simd_level_show);
	seed_init();
	buffers_init();
	hooks_init(kinds_allow_parallel);
	counters_init();
	admin_explain_init();
	/* if we defined the settings hnsw.* there, loading pgvector would fail in this session */
	settings_init(kinds_all, !has_pgvector);
	/* after all settings are defined, because this removes the values of unknown ones */
	MarkGUCPrefixReserved("hnswc");
	kinds_register(kinds_all);
	options_init(kinds_all);
	state_init(options_check_params);
	RESUME_INTERRUPTS();
}
