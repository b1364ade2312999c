/*
 * calibration.c: the index option "calibration", which hnswc_calibrate() writes.
 *
 * It has pairs of a beam width and the recall that was measured with it, in ascending order, and
 * then the number of rows that the index had: "40:0.95,80:0.98,rows:100000". The rows are optional.
 */
#include "postgres.h"

#include <math.h>

#include "am/am.h"

/*
 * Maximum length in bytes. hnswc_calibrate() writes fewer than 300. Each call of sscanf() measures
 * the rest of the text, so a long one would take quadratic time.
 */
#define MAX_LENGTH 1000

/*
 * Reads the next "beam_width:recall" of a calibration and advances the pointer. At the end it
 * returns false and leaves *beam_width as it is.
 */
static bool
next_pair(const char **calibration, int *beam_width, double *recall)
{
	int length = 0;

	if (sscanf(*calibration, "%d:%lf%n", beam_width, recall, &length) != 2)
		return false;
	*calibration += length;
	if (**calibration == ',')
		(*calibration)++;
	return true;
}

/* Reads "rows:number" and advances the pointer. Returns 0 if there is no such text. */
static double
next_rows(const char **calibration)
{
	int length = 0;
	double rows;

	if (sscanf(*calibration, "rows:%lf%n", &rows, &length) != 1 || rows < 1 || !isfinite(rows))
		return 0;
	*calibration += length;
	return rows;
}

void
calibration_check(const char *calibration)
{
	int before = 0;
	int beam_width = 0;
	double recall;

	if (calibration == NULL)
		return;
	if (strlen(calibration) > MAX_LENGTH)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("option \"calibration\" must be at most %d bytes long, not %zu",
							   MAX_LENGTH, strlen(calibration)),
						errhint("Use hnswc_calibrate() to set this option.")));
	while (next_pair(&calibration, &beam_width, &recall) && beam_width > before &&
		   beam_width <= CALIBRATION_MAX_BEAM_WIDTH)
		before = beam_width;
	(void) next_rows(&calibration);
	if (*calibration != '\0' || before == 0 || beam_width != before)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid value for option \"calibration\""),
						errhint("Use hnswc_calibrate() to set this option.")));
}

CalibratedWidth
calibration_lookup(const char *calibration, double recall, double rows)
{
	const char *after_pairs = strstr(calibration, "rows:");
	double earlier_rows = after_pairs != NULL ? next_rows(&after_pairs) : 0;
	CalibratedWidth result = {.growth = earlier_rows > 0 ? Max(rows / earlier_rows, 1) : 1};
	double measured;

	while (next_pair(&calibration, &result.beam_width, &measured) && measured < recall)
		;
	Assert(result.beam_width >= 1 && result.beam_width <= CALIBRATION_MAX_BEAM_WIDTH);
	return result;
}
