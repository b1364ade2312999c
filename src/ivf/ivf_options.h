/*
 * ivf_options.h: the options and settings of ivfflat.
 */
#ifndef HNSWC_IVF_OPTIONS_H
#define HNSWC_IVF_OPTIONS_H

#include "postgres.h"

#include "am/am.h"
#include "index/column/element.h"

#define IVFFLAT_DEFAULT_LISTS 100
#define IVFFLAT_MAX_LISTS 32768
#define IVFFLAT_MAX_LEAVES 1000000

typedef struct IvfOptions
{
	IndexOptions common;
	int lists;
	int leaves;
} IvfOptions;

/* ScanSettings.own */
typedef struct IvfSettings
{
	int probes;
	int max_probes;
	int lists;       /* the option, which is the unit of the two above */
	int min_leaves;  /* that the recall which is asked for needs */
	bool is_ordered; /* the index has key columns, so no setting limits the leaves */
} IvfSettings;

/* Returns the settings that only ivfflat has. */
static inline const IvfSettings *
ivf_own_settings(const ScanSettings *settings)
{
	return settings->own;
}

/* ivf_options.c, ivf_settings.c: see IndexKind */

extern void ivf_define_options(void);
extern bytea *ivfflatoptions(Datum reloptions, bool validate);
extern void ivf_choose_params(const IndexOptions *options, const ElementType *type,
							  bool is_table_cheap, IndexParams *params);
extern void ivf_define_settings(bool with_pgvector_names);
extern void ivf_settings(Relation index, double rows, ScanSettings *settings);

#endif /* HNSWC_IVF_OPTIONS_H */
