# Power failures for one server. Its files are on an ext4 image, which test/tools/disk provides.
package PowerFailure;

use strict;
use warnings;
use Exporter 'import';
use IO::Socket::UNIX;
use List::Util qw(min);
use PostgreSQL::Test::Utils;
use Time::HiRes qw(usleep);
our @EXPORT = qw(move_to_disk cut_power restore_power);

# Sizes in bytes. The disk writes a sector completely or not at all.
use constant { PAGE => 8192, SECTOR => 4096 };

# Sends a request to test/tools/disk.
sub request
{
	my $socket = IO::Socket::UNIX->new(Peer => "$ENV{HNSWC_DISK}/power") or die "power: $!";
	print $socket "$_[0]\n";
	my $answer = join('', <$socket>);
	die "power $_[0]: $answer" if $answer ne 'ok';
	return;
}

# Moves a running server to the disk, and turns fsync on. Returns false if there is no disk.
sub move_to_disk
{
	my ($node) = @_;
	return 0 unless $ENV{HNSWC_DISK};
	eval { request('on'); 1 } or do { Test::More::note($@); return 0; };
	my $data = "$ENV{HNSWC_DISK}/mount/data";
	$node->stop;
	$node->append_conf('postgresql.conf', "fsync = on\nrecovery_init_sync_method = syncfs");
	system_or_bail('mv', $node->data_dir, $data);
	symlink($data, $node->data_dir) or die "$data: $!";
	system_or_bail('sync', '--file-system', $data);
	$node->start;
	return 1;
}

# Stops all processes of a server, and returns their ids.
sub freeze
{
	my ($node) = @_;
	my ($postmaster) = slurp_file($node->data_dir . '/postmaster.pid') =~ /^(\d+)/;
	kill('STOP', $postmaster);
	usleep(1000) until slurp_file("/proc/$postmaster/stat") =~ /\) T /;
	my @children = split ' ', slurp_file("/proc/$postmaster/task/$postmaster/children");
	kill('STOP', @children);
	return ($postmaster, @children);
}

# Kills all processes of a server, and loses all changes that it has not synced. Returns the
# contents of its tables and indexes from before that, by path, and the ids of the processes.
sub cut_power
{
	my ($node) = @_;
	my @pids = freeze($node);
	# Free space maps and visibility maps are left out: PostgreSQL resets their torn pages, with
	# warnings about corruption.
	my @paths = grep { m{/\d{5,}(_init)?$} } glob($node->data_dir . '/base/*/*');
	my %cached;
	# a process that was stopped within a system call may still remove a file
	$cached{$_} = eval { slurp_file($_) } foreach @paths;
	request('off ' . (1 + int(rand(2))));
	kill('KILL', @pids[ 1 .. $#pids ]);
	$node->kill9;
	return (\%cached, @pids);
}

# Mounts the disk again. Then writes random sectors of the contents from cut_power() to it, as if
# they had arrived before the failure. The kernel cannot be asked to do that, because it may cache
# a page as a whole. Returns the number of torn pages.
sub restore_power
{
	my ($cached) = @_;
	my $torn = 0;
	request('on');
	foreach my $path (grep { defined $cached->{$_} && -s } sort keys %$cached)
	{
		my $stored = slurp_file($path);
		open(my $file, '+<:raw', $path) or die "$path: $!";
		foreach my $block (0 .. int(min(length $stored, length $cached->{$path}) / PAGE) - 1)
		{
			my ($old, $new) = map { substr($_, $block * PAGE, PAGE) } $stored, $cached->{$path};
			my $page = join('',
				map { substr(rand() < 0.3 ? $new : $old, $_ * SECTOR, SECTOR) }
					0 .. PAGE / SECTOR - 1);
			$torn++ if $page ne $old && $page ne $new;
			print $file $page;
		}
		close $file or die "$path: $!";
	}
	return $torn;
}

1;
