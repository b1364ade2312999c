/*
 * matrix.c: estimates all distances between two sets of codes.
 *
 * RaBitQ codes of 4 bits are transposed into panels (distance.h), so that the estimates are an
 * integer matrix product. That is about ten times as fast as code_distances(), which serves all
 * other codes.
 */
#include <string.h>

#include "quantize/quantizer_internal.h"

/*
 * Greatest length of a residual or a centroid for which the float32 arithmetic of panels suffices.
 */
#define PANEL_LONGEST 0x1p50f

/* Returns the size of a code's levels if such codes are stored in panels, and otherwise 0. */
static size_t
panel_bytes(const Quantizer *quantizer)
{
	if (quantizer->family != &rabitq_family || quantizer->spec.bits != 4 ||
		centroid_at(quantizer, 0)->square > PANEL_LONGEST * PANEL_LONGEST)
		return 0;
	return quantizer->padded / 2;
}

size_t
code_columns_size(const Quantizer *quantizer, int n)
{
	return CODE_ROUND_UP(n, PANEL_WIDTH) * (panel_bytes(quantizer) + 2 * sizeof(float));
}

CodeColumns
code_columns(const Quantizer *quantizer, void *memory, const void *const *codes, int n)
{
	CodeColumns columns = {codes, n, (int) CODE_ROUND_UP(n, PANEL_WIDTH), NULL};
	size_t nwords = panel_bytes(quantizer) / sizeof(uint32_t);
	float weight = quantizer->spec.metric == METRIC_L2 ? -2 : -1;

	if (nwords == 0)
		return columns;
	for (int i = 0; i < columns.width; i++)
	{
		/* the last panel is filled up with the first code */
		const char *code = codes[i < n ? i : 0];
		uint32_t *column = (uint32_t *) memory +
						   (size_t) (i / PANEL_WIDTH) * PANEL_WIDTH * (nwords + 2) +
						   i % PANEL_WIDTH;
		RabitqFactors factors;

		memcpy(&factors, code, sizeof(factors));
		if (factors.radius > PANEL_LONGEST)
			return columns;
		factors.rescale *= weight;
		for (size_t j = 0; j < nwords; j++)
			memcpy(&column[j * PANEL_WIDTH], code + sizeof(factors) + j * sizeof(uint32_t),
				   sizeof(uint32_t));
		memcpy(&column[nwords * PANEL_WIDTH], &factors.add, sizeof(float));
		memcpy(&column[(nwords + 1) * PANEL_WIDTH], &factors.rescale, sizeof(float));
	}
	columns.panels = memory;
	return columns;
}

void
code_matrix(const CodeQuery *const *queries, int n, const CodeColumns *columns, int ncolumns,
			float *dist)
{
	const Quantizer *quantizer = queries[0]->quantizer;
	PanelQuery rows[PANEL_QUERIES];
	bool by_panels = columns->panels != NULL;

	for (int i = 0; i < PANEL_QUERIES && by_panels; i++)
	{
		const CodeQuery *query = queries[i < n ? i : 0];
		float add = quantizer->spec.metric == METRIC_L2 ? query->radius * query->radius
														: (float) query->add;

		rows[i] = (PanelQuery){query->data, query->scale, query->offset, add};
		by_panels = query->radius <= PANEL_LONGEST;
	}
	if (by_panels)
		distance->panel_distances(rows, columns->panels,
								  CODE_ROUND_UP(ncolumns, PANEL_WIDTH) / PANEL_WIDTH,
								  panel_bytes(quantizer), dist, (size_t) columns->width);
	for (int i = 0; i < n; i++, dist += columns->width)
	{
		if (!by_panels)
			code_distances(queries[i], columns->codes, ncolumns, dist, NULL);
		for (int j = columns->n; j < columns->width; j++)
			dist[j] = INFINITY;
	}
}
