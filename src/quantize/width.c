/*
 * width.c: the table of widths.
 *
 * `clip` and `line_reach` are the ends of the best uniform quantizers of a Gaussian (Max,
 * "Quantizing for minimum distortion", 1960). The other values come from measurements.
 */
#include "quantize/width.h"

const CodeWidth code_widths[CODE_MAX_PACKED + 1] = {
	[1] = {.center = 0.5f, .trials = {1}, .line_reach = 0.8f, .line_rounds = 6, .runners_up = 40},
	[2] =
		{
			.center = 1.5f,
			.clip = 1.99f,
			.trials = {0.98f, 0.70f, 0.80f, 0.87f, 0.93f, 1.03f, 1.10f},
			.line_reach = 1.49f,
			.line_rounds = 6,
			.runners_up = 40,
		},
	[4] =
		{
			.center = 7.5f,
			.clip = 2.68f,
			.trials = {0.98f, 0.65f, 0.78f, 0.87f, 0.93f, 1.03f, 1.09f},
			.line_reach = 2.51f,
			.line_rounds = 4,
			.runners_up = 12,
		},
	[8] =
		{
			.center = 128,
			.trials = {1.000f, 1.006f, 1.014f, 1.025f, 1.045f, 1.08f, 1.15f},
			.runners_up = 4,
		},
};
