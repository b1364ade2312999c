# Random queries with distances, each in three forms: as written, and with distances in functions
# that the planner cannot look into.
#
# A generator is made with a seed and returns the same queries for the same seed. In a query's text
# a distance is <<metric|form|left|right>>; expand() makes an operator, one of our functions or a
# hidden function of it. A query also says how its answers have to agree:
#
#   same     line by line
#   bag      as a bag of lines
#   prefix   line by line, but rows without a distance may be missing from the end: the last
#            column of a line is the distance
#
# In a prepared statement, the argument of target_v() and its like is the parameter, and so is
# (SELECT N AS given).
package RandomQueries;

use strict;
use warnings;

# The columns with a distance: the metric, and how a vector is written.
my %columns = (
	v => { metrics => [qw(l2 ip l1)], type => 'vector', complete => 1 },
	u => { metrics => ['cosine'], type => 'vector', complete => 1 },
	w => { metrics => [qw(l2 cosine)], type => 'vector', complete => 0 },
	h => { metrics => ['l2'], type => 'halfvec', complete => 1 },
	s => { metrics => ['l2'], type => 'sparsevec', complete => 1 },
	b => { metrics => [qw(hamming jaccard)], type => 'bit', complete => 1 },);
my %operators =
	(l2 => '<->', ip => '<#>', cosine => '<=>', l1 => '<+>', hamming => '<~>', jaccard => '<%>');
my %functions = (
	l2 => 'l2_distance',
	ip => 'inner_product',
	cosine => 'cosine_distance',
	l1 => 'l1_distance',
	hamming => 'hamming_distance',
	jaccard => 'jaccard_distance',
	max_sim => 'max_sim');
# Sums of integers have no rounding error, so these distances do not depend on the way in which they
# are computed.
my %exact = (l2 => 1, ip => 1, l1 => 1, hamming => 1);

our $dims = 8;
our $rows = 500;

sub new
{
	my ($class, $seed) = @_;
	return bless { state => $seed & 0x7fffffff }, $class;
}

# Returns a number from 0 to n - 1, the same on every machine.
sub below
{
	my ($self, $n) = @_;
	$self->{state} = ($self->{state} * 1103515245 + 12345) & 0x7fffffff;
	return ($self->{state} >> 8) % $n;
}

sub one_of { my ($self, @choices) = @_; return $choices[ $self->below(scalar @choices) ]; }
sub chance { my ($self, $percent) = @_; return $self->below(100) < $percent; }

# Returns a vector of a column's type, as a literal.
sub literal
{
	my ($self, $type) = @_;
	my @x = map { $self->below(9) - 4 } 1 .. $dims;
	return "'" . join('', map { $self->below(2) } 1 .. 2 * $dims) . "'::bit(" . 2 * $dims . ')'
		if $type eq 'bit';
	$x[0] ||= 1;
	return "'[" . join(',', @x) . "]'::vector" . ($type eq 'vector' ? '' : "::$type");
}

# Returns the right side of a distance that is not a literal: a value from another table, in one of
# several forms.
sub value
{
	my ($self, $column) = @_;
	my $id = 1 + $self->below(20);
	my $from = $column eq 'w' ? 'v' : $column;
	return $self->one_of(
		$self->literal($columns{$column}{type}), $self->literal($columns{$column}{type}),
		"(SELECT $from FROM target WHERE id = $id)", "target_$from($id)");
}

# Returns a distance of a column, and whether it is exact. All forms except operators are functions.
sub distance
{
	my ($self, $column, $value, $table) = @_;
	my $metric = $self->one_of(@{ $columns{$column}{metrics} });
	my $row = ($table ? "$table." : '') . $column;
	my ($left, $right) = $self->chance(70) ? ($row, $value) : ($value, $row);
	return ("<<$metric|" . $self->one_of('operator', 'operator', 'function') . "|$left|$right>>",
		$metric);
}

# Writes an expression in one of the three forms.
sub expand
{
	my ($query, $hidden) = @_;
	$query =~ s{<<(\w+)\|(\w+)\|(.*?)\|(.*?)>>}{
		my ($metric, $form, $left, $right) = ($1, $2, $3, $4);
		$hidden ? "hidden_$metric($left, $right)"
			: $metric eq 'max_sim' && $form eq 'operator' ? "(-($left <#> $right))"
			: $form eq 'operator' ? "($left $operators{$metric} $right)"
			: $metric eq 'ip' ? "(-inner_product($left, $right))"
			: "$functions{$metric}($left, $right)"}ge;
	return $query;
}

# Returns an expression that depends on a distance, whether it decreases with the distance, and
# whether it is rounded. All distances except inner products are not negative.
sub by_distance
{
	my ($self, $distance, $metric) = @_;
	my ($expr, $decreasing, $positive, $coarse) = ($distance, 0, $metric ne 'ip', 0);
	foreach (1 .. $self->one_of(0, 0, 1, 1, 2, 3))
	{
		my $c = 1 + $self->below(5);
		my @steps = (
			[ "($expr + $c)", 0, $positive ],
			[ "($c - $expr)", 1, 0 ],
			[ "($expr * $c)", 0, $positive ],
			[ "($expr * -$c)", 1, 0 ],
			[ "($expr / $c)", 0, $positive ],
			[ "(-$expr)", 1, 0 ],
			[ "(($expr)::real)", 0, $positive ]);
		push @steps, [ "($c / (1 + $expr))", 1, 1 ], [ "sqrt($expr)", 0, 1 ],
			[ "power($expr, 2)", 0, 1 ], [ "ln(1 + $expr)", 0, 1 ]
			if $positive;
		# exp() of a square may underflow, and greatest() of a null distance is negative
		push @steps, [ "exp(-($expr) / 50)", 1, 1 ] if $positive && $expr !~ /power/;
		push @steps, [ "greatest(-$c, $expr)", 0, 0 ], [ "least($c * 20, $expr)", 0, $positive ];
		my $step = $self->one_of(@steps);
		$coarse = 1 if $step->[0] =~ /^(greatest|least)/;
		$expr = $step->[0];
		$decreasing ^= $step->[1];
		$positive = $step->[2];
	}
	return ($expr, $decreasing, $coarse);
}

# Returns a condition on a table's rows. It may limit the distance `bound`.
sub condition
{
	my ($self, $bound, $table) = @_;
	my $t = $table ? "$table." : '';
	my $k = $self->below(5);
	my @conditions = (
		'true',
		"${t}kind = $k",
		"${t}kind <> $k",
		"${t}id % 7 < $k + 1",
		"${t}id > " . $self->below($rows),
		"${t}n IS NOT NULL",
		"(${t}n IS NULL OR ${t}kind < $k)");
	push @conditions, "$bound < " . (1 + $self->below(12)),
		"$bound BETWEEN -$k AND " . (2 + $self->below(20)),
		"1 / (1 + abs($bound)) > 0.1", "-$bound > -" . (3 + $self->below(12)), "($bound)::real <= 7"
		if defined $bound;
	return join ' AND ', map { $self->one_of(@conditions) } 1 .. $self->one_of(1, 1, 2);
}

sub limit
{
	my ($self) = @_;
	return
		  'LIMIT '
		. $self->one_of(1, 3, 10, 40)
		. ($self->chance(20) ? ' OFFSET ' . $self->below(20) : '');
}
sub complete_column { my ($self) = @_; return $self->one_of(qw(v v v h s b)); }
sub rounded { my ($expr) = @_; return "round(($expr)::numeric, 4)"; }

# Returns an ORDER BY for an expression that depends on a distance, usually nearest first.
sub order
{
	my ($self, $value, $decreasing) = @_;
	$decreasing ^= 1 if $self->chance(10);
	return
		  $value
		. ($decreasing ? ' DESC' : '')
		. $self->one_of('', '', '', ' NULLS LAST', ' NULLS FIRST');
}

# Each kind of query returns its text, and the way in which results have to agree.

sub nearest
{
	my ($self, $table) = @_;
	my $column = $table eq 'item' ? $self->one_of(keys_sorted()) : 'v';
	my ($distance, $metric) = $self->distance($column, $self->value($column));
	my ($value, $decreasing, $coarse) = $self->by_distance($distance, $metric);
	my $order = $self->order($value, $decreasing);
	my $where = $self->condition($distance);
	my $shown = rounded($distance);
	my $agree = $columns{$column}{complete} ? 'same' : 'prefix';
	# rows at equal distances come in any order, or in order of their ids; rows at nearly equal
	# distances may be exchanged
	return ("SELECT id, $shown FROM $table WHERE $where ORDER BY $order, id " . $self->limit,
		$agree)
		if $exact{$metric} && !$coarse && $self->chance(60);
	return ("SELECT $shown FROM $table WHERE $where ORDER BY $order " . $self->limit, $agree)
		if !$coarse;
	return (
		'SELECT '
			. rounded($value)
			. ", $shown FROM $table WHERE $where ORDER BY $order, $shown "
			. $self->limit,
		$agree);
}

# Returns a query by max_sim(), which is a negative distance like the inner product.
sub similar
{
	my ($self) = @_;
	my $array = 'ARRAY[' . join(', ', map { $self->value('v') } 0 .. $self->below(3)) . ']';
	my $similarity = '<<max_sim|' . $self->one_of('operator', 'function') . "|a|$array>>";
	my ($value, $increasing, $coarse) = $self->by_distance($similarity, 'ip');
	my $where = $self->condition($self->one_of($similarity, undef));
	my $order = $self->order($value, $increasing ^ 1);
	$order .= ' NULLS LAST' if $order =~ /DESC$/;
	my $shown = rounded($similarity);
	# greatest() and least() give rows without an array the value of others; they have to come last
	$order .= ", $shown" if $coarse;
	return ("SELECT id, $shown FROM document WHERE $where ORDER BY $order, id " . $self->limit,
		'prefix');
}

sub rounded_order
{
	my ($self) = @_;
	my $column = $self->complete_column;
	my ($distance, $metric) = $self->distance($column, $self->value($column));
	my ($value, $decreasing) = $self->by_distance($distance, $metric);
	my $rounded = 'round((' . $value . ')::numeric, ' . $self->below(3) . ')';
	return (
		"SELECT $rounded FROM item WHERE "
			. $self->condition($distance)
			. " ORDER BY $rounded"
			. ($decreasing ? ' DESC ' : ' ')
			. $self->limit,
		'same');
}

sub numbered
{
	my ($self) = @_;
	my $column = $self->one_of(qw(v v w));
	my ($distance) = $self->distance($column, $self->value($column));
	$distance =~ s/<<cosine/<<l2/;
	my $function = $self->one_of(
		'row_number()', 'rank()', 'dense_rank()', 'count(*)',
		'sum(id)', 'ntile(3)', 'cume_dist()', 'percent_rank()',
		'lag(id)');
	my $over = $function =~ /count|sum|row_number|lag|ntile/ ? "$distance, id" : $distance;
	$over = "PARTITION BY kind ORDER BY $over" if $self->chance(15);
	$over = "ORDER BY $over" if $over !~ /^PARTITION/;
	$over .= $self->one_of(
		'', '',
		' ROWS BETWEEN 2 PRECEDING AND CURRENT ROW',
		' ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING') if $function =~ /count|sum/;
	my $where = $self->condition($distance);
	my $agree = $columns{$column}{complete} ? 'same' : 'prefix';
	my $shown = rounded($distance);
	my $k = 1 + $self->below(12);
	return $self->one_of(
		[
			"SELECT id, $function OVER ($over), $shown FROM item WHERE $where "
				. "ORDER BY $distance, id "
				. $self->limit,
			$agree
		],
		[ "SELECT id, $function OVER ($over) AS r FROM item WHERE $where ORDER BY r, id", 'bag' ],
		[
			"SELECT id, n FROM (SELECT id, $function OVER ($over) AS n FROM item "
				. "WHERE $where) s WHERE n <= $k",
			$agree eq 'same' ? 'bag' : 'skip'
		],
		[
			"SELECT id, count(*) OVER () FROM item WHERE $where ORDER BY $distance, id LIMIT $k",
			'prefix_last'
		],
		[
			"WITH r AS (SELECT id, $function OVER ($over) AS n FROM item WHERE $where) "
				. "SELECT id, n FROM r ORDER BY n, id LIMIT $k",
			$agree eq 'same' ? 'same' : 'skip'
		]);
}

sub distinct
{
	my ($self) = @_;
	my $column = $self->one_of(qw(v v w));
	my ($distance) = $self->distance($column, $self->value($column));
	$distance =~ s/<<cosine/<<l2/;
	my $where = $self->condition($distance);
	my $shown = rounded($distance);
	my $k = 1 + $self->below(12);
	my $agree = $columns{$column}{complete} ? 'same' : 'prefix';
	return $self->one_of(
		[
			"SELECT DISTINCT ON ($distance) id, $shown FROM item WHERE $where "
				. "ORDER BY $distance, id",
			'bag'
		],
		[ "SELECT DISTINCT $distance AS d FROM item WHERE $where ORDER BY d LIMIT $k", $agree ],
		[
			"SELECT id, $shown FROM item WHERE $where ORDER BY $distance FETCH FIRST $k ROWS "
				. "WITH TIES",
			'bag'
		],
		[
			"SELECT $distance AS d, count(*) FROM item WHERE $where GROUP BY 1 ORDER BY 1 LIMIT $k",
			'same'
		],
		[
			"SELECT kind, min($distance) FROM item WHERE $where GROUP BY 1 ORDER BY 2, 1 LIMIT $k",
			'same'
		],
		[ "SELECT array_agg(id ORDER BY $distance, id) FROM item WHERE $where", 'same' ],
		[
			"SELECT id FROM item WHERE ($distance < $k) IS NOT FALSE ORDER BY $distance, "
				. "id LIMIT 100",
			'same'
		],
		[
			"SELECT id FROM item WHERE $column IS NULL OR $distance < $k ORDER BY $distance, "
				. "id LIMIT 200",
			'same'
		],
		[ "SELECT id FROM item WHERE $where ORDER BY $distance, id", 'same' ]);
}

# Returns a query by the distance from a vector in a table of one row.
sub one_row
{
	my ($self) = @_;
	my $id = 1 + $self->below(20);
	my ($distance) = $self->distance('v', 'a.v', 'i');
	my $where = $self->condition($distance, 'i');
	my $tail = 'ORDER BY ' . $distance . ', i.id ' . $self->limit;
	my $shown = 'i.id, ' . rounded($distance);
	my $from = $self->one_of(
		"target a, item i WHERE a.id = $id AND",
		"item i JOIN target a ON a.id = $id WHERE",
		"target a, item i WHERE a.id = ANY('{$id}') AND",
		"target a, item i WHERE a.id = (SELECT $id) AND",
		"target c JOIN target a ON a.id = c.other, item i WHERE c.id = $id AND",
		"item i LEFT JOIN target a ON a.id = $id WHERE",
		"item i LEFT JOIN target a ON a.id = -$id WHERE",
		"target a, item i WHERE a.id = -$id AND",
		"unnest(ARRAY[target_v($id)]) AS a(v), item i WHERE",
		"target_v($id) AS a(v), item i WHERE",
		"(SELECT v FROM target ORDER BY id LIMIT 1) a, item i WHERE",
		"item i CROSS JOIN (SELECT sum(v) AS v FROM target WHERE id <= $id) a WHERE",
		"target a, item i WHERE a.id <= 2 AND",
		"target a, item i WHERE (a.id = $id OR a.id = 3) AND",
		"item i LEFT JOIN target a ON a.id = $id AND i.kind = 2 WHERE");
	return $self->one_of(
		[ "SELECT $shown FROM $from $where $tail", $from =~ /a.id <= 2|OR/ ? 'skip' : 'same' ],
		[
			"WITH p AS @{[$self->one_of('', 'MATERIALIZED ')]}(SELECT v, other FROM target
				WHERE id = $id), near AS (SELECT $shown FROM p a, item i WHERE $where $tail),
			few AS (SELECT i.id, a.other FROM p a, item i WHERE i.kind = a.other % 5
				ORDER BY $distance, i.id LIMIT 4) SELECT * FROM near FULL JOIN few USING (id)
				ORDER BY 1, 2",
			'same'
		],
		[
			"SELECT $shown FROM target a, target c, item i "
				. "WHERE a.id = $id AND c.id = 3 AND $where "
				. "ORDER BY <<l2|operator|i.v|(a.v - c.v)>>, i.id LIMIT 5",
			'same'
		]);
}

sub joined
{
	my ($self) = @_;
	my ($distance) = $self->distance('v', 'a.v', 'i');
	my $where = $self->condition($distance, 'i');
	my $k = 1 + $self->below(6);
	return $self->one_of(
		[
			"SELECT a.id, s.* FROM target a CROSS JOIN LATERAL (SELECT i.id, "
				. "@{[rounded($distance)]} FROM item i WHERE $where ORDER BY $distance, "
				. "i.id LIMIT $k) s ORDER BY 1, 3, 2",
			'same'
		],
		[
			"SELECT a.id, s.id FROM target a LEFT JOIN LATERAL (SELECT i.id FROM item i "
				. "WHERE $where ORDER BY $distance, i.id LIMIT 1) s ON true ORDER BY 1",
			'same'
		],
		[ "SELECT a.id, i.id FROM target a JOIN item i ON $distance < $k AND $where", 'bag' ],
		[
			"SELECT a.id, i.id FROM target a LEFT JOIN item i ON $distance <= $k AND i.kind = 2",
			'bag'
		],
		[
			"SELECT a.id FROM target a WHERE EXISTS (SELECT 1 FROM item i "
				. "WHERE $distance < $k AND $where) ORDER BY 1",
			'same'
		],
		[
			"SELECT a.id FROM target a WHERE NOT EXISTS (SELECT 1 FROM item i "
				. "WHERE 1 - $distance > -$k) ORDER BY 1",
			'same'
		],
		[
			"SELECT a.id, (SELECT count(*) FROM item i WHERE $distance < $k) FROM target a "
				. "ORDER BY 1",
			'same'
		],
		[
			"SELECT i.id, a.id FROM item i JOIN target a ON a.id = i.kind WHERE $where "
				. "ORDER BY <<l2|operator|i.v|target_v($k)>>, i.id LIMIT 5",
			'same'
		],
		[
			"SELECT a.id FROM target a WHERE a.id IN (SELECT i.id FROM item i WHERE $where "
				. "ORDER BY $distance, i.id LIMIT 30) ORDER BY 1",
			'same'
		]);
}

sub merged
{
	my ($self) = @_;
	my @parts = map {
		my ($distance) = $self->distance('v', $self->value('v'));
		"(SELECT id, row_number() OVER (ORDER BY $distance, id) AS r FROM item "
			. "WHERE @{[$self->condition($distance)]} ORDER BY "
			. $self->one_of('r', $distance)
			. ', id LIMIT 8)'
	} 1 .. 2;
	return $self->one_of(
		[
			"WITH a AS $parts[0], b AS $parts[1] "
				. "SELECT id, coalesce(1.0 / (50 + a.r), 0) + coalesce(1.0 / (50 + b.r), "
				. "0) AS score FROM a FULL JOIN b USING (id) ORDER BY 2 DESC, 1 LIMIT 9",
			'same'
		],
		[ "$parts[0] UNION ALL $parts[1]", 'bag' ],
		[ "SELECT id FROM $parts[0] a INTERSECT SELECT id FROM $parts[1] b ORDER BY 1", 'same' ]);
}

sub within
{
	my ($self) = @_;
	my $column = $self->one_of(qw(v w h));
	my ($distance, $metric) = $self->distance($column, $self->value($column));
	my ($value, $decreasing) = $self->by_distance($distance, $metric);
	my $where = $self->condition($distance);
	$value = $distance if $metric eq 'cosine';
	my $bound =
		"$value " . $self->one_of('<', '<=', '>', '>=') . ' ' . ($self->below(100) / 10 - 2);
	return $self->one_of(
		[ "SELECT count(*), sum(id) FROM item WHERE $bound", 'same' ],
		[ "SELECT id FROM item WHERE $bound AND $where ORDER BY n DESC, id LIMIT 5", 'same' ],
		[ "SELECT EXISTS (SELECT 1 FROM item WHERE $bound AND $where)", 'same' ],
		[ "SELECT id, count(*) OVER () FROM item WHERE $bound AND $where", 'bag' ],
		[ "SELECT kind, count(*) FROM item WHERE $where AND $bound GROUP BY 1", 'bag' ]);
}

sub changing
{
	my ($self) = @_;
	my ($distance) = $self->distance('v', $self->value('v'));
	my $where = $self->condition($distance);
	my $near = "SELECT id FROM item WHERE $where ORDER BY $distance, id " . $self->limit;
	return $self->one_of(
		[ "UPDATE item SET n = n + 1 WHERE id IN ($near) RETURNING id, n", 'bag' ],
		[ "DELETE FROM item WHERE id IN ($near) RETURNING id", 'bag' ],
		[
			"WITH gone AS (DELETE FROM item WHERE $distance < 6 AND $where RETURNING id) "
				. "SELECT count(*), sum(id) FROM gone",
			'same'
		],
		[
			"INSERT INTO item (id, kind, n, v, u, h, s, b) "
				. "SELECT id + 100000, kind, n, v, u, h, s, b FROM item "
				. "WHERE id IN ($near) RETURNING id",
			'bag'
		],
		[ "SELECT id FROM item WHERE $where ORDER BY $distance, id LIMIT 5 FOR UPDATE", 'same' ]);
}

# Returns a query for a table that hides rows from the reader. guard() raises an error for these.
sub guarded
{
	my ($self) = @_;
	my $k = $self->below(5);
	my $metric = $self->one_of(qw(l2 ip l1));
	my $element = $self->one_of('v', "guard(id, v)::vector($dims)");
	my $distance = "<<$metric|operator|$element|" . $self->value('v') . '>>';
	my $where = 'guard(id, true) AND '
		. $self->one_of(
		$self->condition($distance),
		"kind = $k",
		"guard(id, id) < $k * 9",
		"kind IN (SELECT id FROM target WHERE other > 17)",
		"n = $k AND 1 / (id % 2) = 1");
	my $table = $self->one_of(qw(guarded guarded guarded barrier sorted_barrier));
	return ("SELECT id FROM $table WHERE $where ORDER BY $distance, id " . $self->limit, 'same');
}

sub united
{
	my ($self) = @_;
	my ($distance) = $self->distance('v', $self->value('v'));
	my $parts = join $self->one_of(' UNION ALL ', ' UNION ALL ', ' UNION ', ' EXCEPT '),
		map { "SELECT * FROM $_ WHERE " . $self->condition($distance) } qw(item part);
	my $where = $self->condition($distance);
	return ("SELECT id FROM ($parts) u WHERE $where ORDER BY $distance, id " . $self->limit,
		'same');
}

# Returns a number that depends on the row. It may be null, NaN or infinite.
sub boost
{
	my ($self, $depth) = @_;
	return $self->one_of(
		'p',
		'p',
		'p',
		'f',
		'n',
		'(kind = 2)::int',
		'(n > 5)::int',
		'least(greatest(f, 0), 2)',
		'least(abs(f), 1)',
		'least(exp(-n / 3.0), 1)',
		'CASE WHEN n < 4 THEN 0.5 ELSE 1 END',
		'CASE kind WHEN 0 THEN 1 WHEN 1 THEN 2 END') if $depth == 0;
	my ($x, $y) = map { $self->boost($self->below($depth)) } 1, 2;
	my $c = $self->one_of(-1, 0.5, 1, 2, '(SELECT 3)');
	return $self->one_of(
		"($x + $y)",
		"($x - $y)",
		"($x * $y)",
		"($c * $x)",
		"($x / (1 + abs($y)))",
		"sqrt(abs($x))",
		"ln(1 + abs($x))",
		"power(abs($x), 2)",
		"least($x, $y)",
		"greatest($x, $y)",
		"least($x, $c)",
		"greatest($x, $c)",
		"coalesce($x, $y)",
		"coalesce($x, $c)",
		"($x)::real",
		"CASE WHEN id % 3 = 0 THEN $x ELSE $y END");
}

# Returns a score, and the direction that puts near rows first.
sub score_of
{
	my ($self, $distance, $metric) = @_;
	my ($value, $decreasing) = $self->by_distance($distance, $metric);
	my $boost = $self->boost($self->below(3));
	my $score = $self->one_of(
		"$value + $boost",
		"$value - $boost / 4",
		"$value * (1 + abs($boost))",
		"$value / (1 + abs($boost))",
		"coalesce($value, 3) + $boost",
		"CASE WHEN kind = 1 THEN $value + $boost ELSE $value END");
	$decreasing ^= 1 if $self->chance(5);
	my $nulls = $self->one_of('', ' NULLS LAST', ' NULLS LAST', ' NULLS LAST', ' NULLS FIRST');
	return ($score, ($decreasing ? ' DESC' : '') . $nulls);
}

# Returns a table, a distance in it, a score, and its direction.
sub score
{
	my ($self) = @_;
	my $table = $self->one_of(qw(item item item part secret));
	my $column = $table eq 'item' ? $self->one_of(qw(v v u w w h b)) : 'v';
	my ($distance, $metric) = $self->distance($column, $self->value($column));
	$distance =~ s/<<\w+/<<l2/, $metric = 'l2' if $table ne 'item';
	return ($table, $distance, $self->score_of($distance, $metric));
}

# Returns a join that adds the column `other`, or nothing.
sub joined_table
{
	my ($self) = @_;
	my $join = $self->one_of('', '', '', 'JOIN', 'LEFT JOIN');
	my $table = $self->one_of(
		'id AS n, other FROM target WHERE other <> 17',
		'id AS n, y.n AS other FROM part x JOIN part y USING (id)');
	return $join && " $join (SELECT $table) t USING (n)";
}

# Returns a table with a condition, which may be joined to another table.
sub source
{
	my ($self, $table, $distance) = @_;
	return $table . $self->joined_table . ' WHERE ' . $self->condition($distance);
}

sub scored
{
	my ($self) = @_;
	my ($table, $distance, $score, $direction) = $self->score;
	my $from = $self->source($table, $distance);
	return $self->one_of(
		([ "SELECT id, $score AS x FROM $from ORDER BY x$direction, id " . $self->limit, 'same' ])
		x 3,
		[ "SELECT id FROM $from ORDER BY $score$direction FETCH FIRST 5 ROWS WITH TIES", 'bag' ]);
}

sub grouped
{
	my ($self) = @_;
	my ($table, $distance, $score, $direction) = $self->score;
	($score, $direction) = ($distance, $self->one_of('', '', '', ' NULLS FIRST'))
		if $self->chance(50);
	my $from = $self->source($table, $distance);
	my $group = $self->one_of('id / 3', 'id % 90', 'n', 'nullif(id % 70, 5)');
	my $best = ($direction =~ /DESC/ xor $self->chance(5)) ? "max($score)" : "min($score)";
	my $subquery = $self->one_of(
		"SELECT $group AS g, $best AS x FROM $from GROUP BY 1",
		"SELECT DISTINCT ON (g) $group AS g, $score AS x, id FROM $from "
			. "ORDER BY g, x$direction, id DESC");
	# the last column of s is compared; adding 0 makes -0 and 0 the same
	my $column = $subquery =~ /^SELECT DISTINCT/ ? 's.id' : 'x + 0';
	my $outer = $self->one_of('', " WHERE g % 4 = 1", ' JOIN target t ON t.id = g % 50');
	my $limit = $self->limit;
	return $self->one_of(
		[ "SELECT $group FROM $from GROUP BY 1 ORDER BY $best$direction, 1 $limit", 'same' ],
		[
			"SELECT $group FROM $from GROUP BY 1 ORDER BY 1 - min($distance) DESC NULLS LAST, 1 "
				. $limit,
			'same'
		],
		([ "SELECT g, $column FROM ($subquery) s$outer ORDER BY x$direction, g $limit", 'same' ]) x
			2);
}

# The next kinds of query are composed: they take the clauses of any search, change some of them,
# and put the search into another query.

# Returns a positive integer that the planner does not know, unless it is that of a custom plan.
sub unknown { my ($self) = @_; return '(SELECT ' . (1 + $self->below(20)) . ' AS given)'; }

# Returns an expression that evaluates `value` only if `guard` is true.
sub guard_by_case
{
	my ($self, $guard, $value, $otherwise) = @_;
	return $self->one_of(
		"CASE WHEN $guard THEN $value END",
		"CASE WHEN $guard THEN $value ELSE $otherwise END",
		"CASE WHEN NOT ($guard) THEN $otherwise ELSE $value END",
		"coalesce(CASE WHEN NOT ($guard) THEN $otherwise END, $value)");
}

sub limit_by
{
	my ($self, $number) = @_;
	return 'LIMIT '
		. $self->one_of(
		3, $number, $number,
		"$number * 3 % 7",
		"2 OFFSET $number",
		"nullif($number, 2)");
}

# Returns the clauses of a search that has only one right result. Each may depend on `number`, a
# positive integer in SQL. Some parts raise an error unless CASE guards them. The search is for
# `vector`, if that is given.
sub search
{
	my ($self, $number, $vector) = @_;
	my $table = $self->one_of(qw(item item item item part part spread spread secret mixed));
	my ($is_safe, $unsafe) = ("$number % 2 = 1", "(7 / ($number % 2))");
	my $column = $table eq 'mixed' ? "v::vector($dims)" : 'v';
	my @guards = $table eq 'mixed' ? 'id > 5' : ();
	$vector //= $self->one_of(($self->value('v')) x 4, map { "target_v($_)" } $number, $unsafe);
	push @guards, $is_safe if index($vector, $unsafe) >= 0;
	my $distance = '<<l2|' . $self->one_of(qw(operator function)) . "|$column|$vector>>";
	my $join = $self->joined_table;

	my ($key, $decreasing) = $self->by_distance($distance, 'l2');
	my $direction = $decreasing ? ' DESC NULLS LAST' : '';
	my $weight = $self->one_of(1, 50, $number, $self->guard_by_case($is_safe, $unsafe, 2));
	my $boost = $join ? $self->one_of('p', '(other > 4)::int') : 'p';
	($key, $direction) = @{
		$self->one_of(
			([ $key, $direction ]) x ($table eq 'spread' ? 6 : 1),
			([ "$key + $weight * $boost", $direction ]) x 2,
			[ $self->score_of($distance, 'l2') ])
	};

	my $where = $self->one_of(
		($self->condition(@guards ? undef : $distance)) x 3,
		"kind <> $number % 5",
		$self->guard_by_case(join(' AND ', $is_safe, @guards), "$distance < $unsafe", 'true'));
	$key = $self->guard_by_case(join(' AND ', @guards), $key, 99) if @guards;
	return {
		columns => '',
		table => $table,
		join => $join,
		where => $where,
		group => $self->chance(20) && $self->one_of('id / 3', 'id % 90'),
		key => $key,
		direction => $direction,
		limit => $self->limit_by($number)
	};
}

# Returns the text of a search. Its first column is `found`.
sub text_of
{
	my ($search) = @_;
	my ($found, $key, $group_by) = ('id', $search->{key}, '');
	($found, $key, $group_by) = (
		$search->{group}, ($search->{direction} =~ /DESC/ ? 'max' : 'min') . "($key)",
		'GROUP BY 1') if $search->{group};
	return "SELECT $found AS found$search->{columns} FROM $search->{table}$search->{join} "
		. "WHERE $search->{where} $group_by ORDER BY $key$search->{direction}, 1 $search->{limit}";
}

sub composed
{
	my ($self) = @_;
	return (text_of($self->search($self->unknown)), 'same');
}

# Returns a query that repeats a search for each row of another table.
sub correlated
{
	my ($self) = @_;
	my $outer =
		'(VALUES ' . join(', ', map { '(' . (1 + $self->below(9)) . ')' } 1 .. 4) . ') o (i)';
	my $clauses = $self->search($self->one_of('o.i', $self->unknown));
	my $search = text_of({ %$clauses, limit => $self->limit_by('o.i') });
	# on the inner side of a join, a search also restarts with the same parameters
	$search =
		  "SELECT found FROM generate_series(1, ${\$self->one_of(1, 2)}) j "
		. $self->one_of('JOIN', 'LEFT JOIN')
		. " ($search) s ON found > j"
		if $self->chance(50);
	return (
		$self->one_of(
			"SELECT i, found FROM $outer, LATERAL ($search) s",
			"SELECT i, found FROM $outer LEFT JOIN LATERAL ($search) s ON found % 2 = 0",
			"SELECT i, (SELECT sum(found) FROM ($search) s) FROM $outer",
			"SELECT i FROM $outer WHERE i * 40 > ANY ($search)"),
		'bag');
}

# Returns a recursive query. Each step joins the previous one in a search, or searches for each of
# its rows.
sub recursive
{
	my ($self) = @_;
	my $first = $self->search($self->unknown);
	my $is_lateral = $self->chance(40);
	my $next = $self->search($is_lateral ? '(previous % 20 + 1)' : $self->unknown);
	$_->{limit} = 'LIMIT ' . $self->one_of(1, 2) foreach $first, $next;
	my $step = "SELECT found, step + 1 FROM walk, LATERAL (${\text_of($next)}) s WHERE step < 2";
	if (!$is_lateral)
	{
		@$next{qw(columns group)} = (', step + 1', undef);
		$next->{join} .= ' JOIN walk ON step < 3 AND '
			. $self->one_of('kind = previous % 5', 'id > previous', 'id <> previous');
		$step = text_of($next);
	}
	return (
		"WITH RECURSIVE walk (previous, step) AS (SELECT found, 0 FROM (${\text_of($first)}) s "
			. $self->one_of('UNION', 'UNION ALL')
			. " ($step)) TABLE walk",
		'bag');
}

# Returns a search with a volatile function. The number of calls of counted() is part of the result.
# Where that depends on the plan, once() is used, which fails at a second call with the same key.
sub counting
{
	my ($self) = @_;
	my $vector = $self->value('v');
	my $place = $self->one_of(qw(columns key limit where where join vector cte));
	my %vectors = (vector => "(SELECT once(0, $vector))", cte => 'wanted');
	my $search = $self->search($self->unknown, $vectors{$place});
	my $with = $place eq 'cte' ? "WITH c AS (SELECT once(0, $vector) AS wanted) " : '';
	my %additions = (
		columns => ', counted(1)',
		key => ' + counted(0)',
		limit => ' + counted(1)',
		join => ' JOIN once(0, 2) c (k) ON kind <> k',
		where => ' AND '
			. $self->one_of(
			'once(id, true)',
			'(SELECT once(id, kind)) < 3',
			'kind < (SELECT once(0, 3))',
			'(SELECT true LIMIT once(id, 1))',
			'(SELECT count(*) FROM generate_series(1, once(id, kind))) < 3',
			'(SELECT count(*) OVER (ROWS once(id, 1) PRECEDING)) = 1'));
	# BETWEEN evaluates its operand twice
	$search->{where} =~ s/BETWEEN \S+ AND/<=/g;
	# a join may scan the table more than once
	$search->{join} = ' CROSS JOIN (SELECT 5 AS other) t' if $search->{join};
	$search->{join} .= ', c' if $with;
	$search->{$place} .= $additions{$place} if $additions{$place};
	my $key = 0; # the vector may be written more than once
	return (($with . text_of($search)) =~ s/(?<=once\()0/--$key/ger, 'same');
}

sub keys_sorted { return sort keys %columns; }

# Returns the next query: { text, agree, kind }.
sub next_query
{
	my ($self) = @_;
	my $kind = $self->one_of(
		qw(nearest nearest nearest part secret rounded_order numbered numbered distinct distinct
			one_row one_row joined joined merged within within changing guarded guarded guarded
			united scored scored scored grouped grouped similar similar spread composed composed
			composed correlated correlated correlated recursive recursive counting counting));
	my ($text, $agree) =
		  $kind =~ /^(part|secret|spread)$/ ? $self->nearest($kind)
		: $kind eq 'nearest' ? $self->nearest('item')
		: $self->$kind;
	($text, $agree) = @$text if ref $text;
	return { text => $text, agree => $agree, kind => $kind };
}

1;
