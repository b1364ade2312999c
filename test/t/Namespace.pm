# Small file systems for a test. The test runs again in its own mount namespace, where they are
# mounted. This needs no privilege if the system allows user namespaces.
package Namespace;

use strict;
use warnings;
use Exporter 'import';
our @EXPORT = qw(mount_small);

# Runs the test again with file systems mounted on the given directories, whose sizes are in
# kilobytes. Call it in a BEGIN block, before a server is started. Returns true in the second run,
# and false if the system does not allow it.
sub mount_small
{
	my (%kilobytes) = @_;
	my $mounted = join(' ', %kilobytes);
	return 1 if ($ENV{HNSWC_MOUNTED} // '') eq $mounted;
	my $mount = join(' && ',
		map { "mount -t tmpfs -o size=$kilobytes{$_}k,mode=1777 tmpfs '$_'" } sort keys %kilobytes);
	# only root of a namespace may mount; the server refuses to run as root, so a second namespace
	# within it restores the user's id
	my @enter = (
		'unshare', '--user', '--map-root-user', '--mount', 'sh', '-c',
		"$mount && exec unshare --user --map-user=$> --map-group=" . (split / /, $))[0] . ' "$@"',
		'sh');
	return 0 if system('sh', '-c', '"$@" >/dev/null 2>&1', 'sh', @enter, 'true') != 0;
	$ENV{HNSWC_MOUNTED} = $mounted;
	exec @enter, $^X, (map { "-I$_" } @INC), $0;
	die "unshare: $!";
}

1;
