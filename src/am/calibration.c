/*
 * calibration.c: the index option "calibration", which hnswc_calibrate() writes.
 *
 * It has pairs of a beam width and the recall that was measured with it, in ascending order, such
 * as "40:0.95,80:0.98".
 */
#include "postgres.h"

#include "am/am.h"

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

void
calibration_check(const char *calibration)
{
	int before = 0;
	int beam_width = 0;
	double recall;

	if (calibration == NULL)
		return;
	while (next_pair(&calibration, &beam_width, &recall) && beam_width > before &&
		   beam_width <= CALIBRATION_MAX_BEAM_WIDTH)
		before = beam_width;
	if (*calibration != '\0' || before == 0 || beam_width != before)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("invalid value for option \"calibration\""),
						errhint("It is written by hnswc_calibrate().")));
}

int
calibration_beam_width(const char *calibration, double recall)
{
	double measured;
	int beam_width = 0;

	while (next_pair(&calibration, &beam_width, &measured) && measured < recall)
		;
	Assert(beam_width >= 1 && beam_width <= CALIBRATION_MAX_BEAM_WIDTH);
	return beam_width;
}
