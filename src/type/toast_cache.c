/*
 * toast_cache.c: vectors that a scan has read from a TOAST table; see toast_cache.h.
 *
 * The key is the TOAST table and the OID of the value. That OID can be reused only after VACUUM has
 * removed the value. The scan's snapshot prevents this, unless the subtransaction that wrote the
 * value aborts.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/xact.h"
#include "common/hashfn.h"
#include "compat.h"
#include "miscadmin.h"
#include "type/toast_cache.h"
#include "utils/memutils.h"

/* Bytes that the cache keeps allocated: enough for a search for ten rows of 1,536 dimensions. */
#define KEPT_BYTES (256 * 1024)
/* Number of entries that the hash table starts with. */
#define FIRST_ENTRIES 48

typedef struct CachedValue
{
	uint64 key;
	const struct varlena *value;
	char status;
} CachedValue;

#define SH_PREFIX values
#define SH_ELEMENT_TYPE CachedValue
#define SH_KEY_TYPE uint64
#define SH_KEY key
#define SH_HASH_KEY(table, key) murmurhash32((uint32) (key))
#define SH_EQUAL(table, a, b) ((a) == (b))
#define SH_SCOPE static inline
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

static MemoryContext memory = NULL;
static values_hash *cache = NULL; /* NULL if it is empty */
static Size nbytes = 0;           /* of its values */

static uint64
key_of(const struct varlena *pointer)
{
	varatt_external external;

	VARATT_EXTERNAL_GET_POINTER(external, pointer);
	return (uint64) external.va_toastrelid << 32 | external.va_valueid;
}

const struct varlena *
toast_cache_find(const struct varlena *pointer)
{
	const CachedValue *found = cache != NULL && VARATT_IS_EXTERNAL_ONDISK(pointer)
								   ? values_lookup(cache, key_of(pointer))
								   : NULL;

	return found != NULL ? found->value : NULL;
}

void
toast_cache_reset(void)
{
	if (cache != NULL)
		MemoryContextReset(memory);
	cache = NULL;
	nbytes = 0;
}

static void
end_transaction(XactEvent event, void *unused)
{
	toast_cache_reset();
}

static void
end_subtransaction(SubXactEvent event, SubTransactionId own, SubTransactionId parent, void *unused)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
		toast_cache_reset();
}

void
toast_cache_add(const struct varlena *pointer, const struct varlena *value)
{
	bool found;

	if (memory == NULL)
	{
		RegisterXactCallback(end_transaction, NULL);
		RegisterSubXactCallback(end_subtransaction, NULL);
		memory = GenerationContextCreate(TopMemoryContext, "detoasted vectors", KEPT_BYTES,
										 KEPT_BYTES, ALLOCSET_DEFAULT_MAXSIZE);
	}
	if (nbytes >= (Size) work_mem * 1024)
		toast_cache_reset();
	if (cache == NULL)
		cache = values_create(memory, FIRST_ENTRIES, NULL);
	nbytes += VARSIZE(value);
	value = memcpy(MemoryContextAlloc(memory, VARSIZE(value)), value, VARSIZE(value));
	values_insert(cache, key_of(pointer), &found)->value = value;
}
