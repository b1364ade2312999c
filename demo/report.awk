# Prints the demo's results as a table, and draws them as a bar chart in the SVG file "plot".
# An input line has a label, the recall in percent and the queries per second. The first line is the
# exact scan.
BEGIN { FS = ";" }

{
	label[NR] = $1; recall[NR] = $2; qps[NR] = $3
	if ($3 > fastest) fastest = $3
}

function text(x, y, attributes, content) {
	printf "<text x='%d' y='%d' %s>%s</text>\n", x, y, attributes, content >plot
}

END {
	printf "\n  %-24s %8s %20s %10s\n", "", "recall", "queries per second", "speedup"
	printf "<svg xmlns='http://www.w3.org/2000/svg' width='800' height='%d'", 100 + 36 * NR >plot
	print " font-family='sans-serif' font-size='14'>" >plot
	print "<rect width='100%' height='100%' fill='white'/>" >plot
	text(20, 32, "font-size='18'", "hnswc: finding the 10 nearest of " words " words")
	text(260, 68, "font-weight='bold' text-anchor='end'", "recall")
	text(280, 68, "font-weight='bold'", "queries per second")
	for (i = 1; i <= NR; i++) {
		speedup = sprintf("%.0fx", qps[i] / qps[1])
		printf "  %-24s %7.1f%% %20.0f %10s\n", label[i], recall[i], qps[i], speedup

		y = 64 + 36 * i
		width = 390 * qps[i] / fastest
		text(20, y, "", label[i])
		text(260, y, "text-anchor='end'", sprintf("%.1f%%", recall[i]))
		printf "<rect x='280' y='%d' width='%.1f' height='24' fill='#336791'/>\n",
			y - 17, width >plot
		text(288 + width, y, "", sprintf("%.0f (%s)", qps[i], speedup))
	}
	print "</svg>" >plot
	print ""
}
