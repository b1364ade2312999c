/*
 * operand.c: detoasts the arguments of distance functions, and caches them between calls.
 *
 * A value is recognized by its stored bytes. A compressed value with the same bytes is always the
 * same. A TOAST pointer with the same bytes refers to the same value as long as that is visible.
 * Pointers into memory (indirect and expanded values) can change their meaning, so these values are
 * not cached.
 */
#include "operand.h"

#include "type/toast_cache.h"
#include "utils/datum.h"
#include "utils/memutils.h"

typedef struct Operand
{
	struct varlena *stored; /* an argument as it was passed; NULL if there is none */
	struct varlena *value;  /* the same argument, detoasted */
} Operand;

/* Returns a copy of a value in a memory context. */
static struct varlena *
copy_value(MemoryContext context, struct varlena *value)
{
	MemoryContext old = MemoryContextSwitchTo(context);
	Datum copy = datumCopy(PointerGetDatum(value), false, -1);

	MemoryContextSwitchTo(old);
	return (struct varlena *) DatumGetPointer(copy);
}

const struct varlena *
operand_detoasted(FunctionCallInfo fcinfo, int n)
{
	struct varlena *stored = (struct varlena *) DatumGetPointer(PG_GETARG_DATUM(n));
	FmgrInfo *call = fcinfo->flinfo;
	const struct varlena *cached = toast_cache_find(stored);
	Operand *operand;

	if (cached != NULL)
		return cached;
	if (call == NULL || (VARATT_IS_EXTERNAL(stored) && !VARATT_IS_EXTERNAL_ONDISK(stored)))
		return pg_detoast_datum(stored);
	if (call->fn_extra == NULL)
		call->fn_extra = MemoryContextAllocZero(call->fn_mcxt, 2 * sizeof(Operand));
	operand = (Operand *) call->fn_extra + n;
	if (operand->stored == NULL ||
		!datumIsEqual(PointerGetDatum(operand->stored), PointerGetDatum(stored), false, -1))
	{
		struct varlena *value = pg_detoast_datum(stored);

		if (operand->stored != NULL)
		{
			pfree(operand->stored);
			operand->stored = NULL;
			pfree(operand->value);
		}
		operand->value = copy_value(call->fn_mcxt, value);
		operand->stored = copy_value(call->fn_mcxt, stored);
		pfree(value);
	}
	return operand->value;
}
