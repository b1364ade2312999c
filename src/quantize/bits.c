/*
 * bits.c: the properties of codes for each number of bits.
 *
 * `clip` and `line_extent` are the ends of the best uniform quantizers of a Gaussian (Max,
 * "Quantizing for minimum distortion", 1960). The other values come from measurements.
 */
#include "quantize/bits.h"

const BitsProperties bits_properties[CODE_MAX_PACKED + 1] = {
	[1] = {.center = 0.5f, .scales = {1}},
	[2] =
		{
			.center = 1.5f,
			.clip = 1.99f,
			.scales = {0.98f, 0.70f, 0.80f, 0.87f, 0.93f, 1.03f, 1.10f},
		},
	[4] =
		{
			.center = 7.5f,
			.clip = 2.68f,
			.scales = {0.98f, 0.65f, 0.78f, 0.87f, 0.93f, 1.03f, 1.09f},
			.line_extent = 2.51f,
			.line_rounds = 4,
			.runners_up = 12,
		},
	[8] =
		{
			.center = 128,
			.scales = {1.000f, 1.006f, 1.014f, 1.025f, 1.045f, 1.08f, 1.15f},
			.runners_up = 4,
		},
};
