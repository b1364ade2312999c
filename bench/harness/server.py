"""Starts and stops PostgreSQL servers, limits their memory, and reads what they consume."""
import contextlib
import functools
import mmap
import os
import pwd
import random
import shutil
import signal
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

import psycopg

from .common import CPUS, MB, MEMORY, PAGE, Failure, run, scratch

TUNED = {
    "shared_buffers": f"{MEMORY // 4 // MB}MB",
    "max_parallel_maintenance_workers": len(CPUS) - 1,
    "max_parallel_workers": max(8, len(CPUS)),
    "max_worker_processes": 8 + len(CPUS),
    "min_parallel_table_scan_size": 0,  # a table whose vectors are in TOAST counts as small
    "max_parallel_workers_per_gather": 0,
    "max_wal_size": "8GB",
    "checkpoint_timeout": "1h",
    "synchronous_commit": "off",
    "autovacuum": "off",
    "jit": "off",
}


def build_memory(data):
    """Returns a maintenance_work_mem that holds vectors and graph, if the machine has that much.
    More would be unfair to pgvector, whose parallel builds take time to allocate all of it."""
    needed = 64 * MB + 1.2 * data.rows * (4 * data.dimensions + 1000)
    return f"{min(needed, MEMORY / 4) / MB:.0f}MB"


@functools.cache
def setting_names(bindir):
    lines = run(bindir / "postgres", "--describe-config").splitlines()
    return {line.split("\t")[0] for line in lines}


def account():
    """Returns the user that runs servers. PostgreSQL does not run as root."""
    if os.getuid() == 0:
        return pwd.getpwnam(os.environ.get("HNSWC_USER", "postgres"))
    return pwd.getpwuid(os.getuid())


def give_to_server(path):
    os.chown(path, account().pw_uid, account().pw_gid)
    return path


def become_server(cgroup=None):
    """Runs in a child process before it executes a program of PostgreSQL."""
    if cgroup:
        (cgroup / "cgroup.procs").write_text(str(os.getpid()))
    if os.getuid() == 0:
        user = account()
        os.setgroups([])
        os.setgid(user.pw_gid)
        os.setuid(user.pw_uid)


def create_cgroup(limit):
    """Returns a new control group whose processes and page cache have `limit` bytes together."""
    own = [line.split(":", 2)[2] for line in Path("/proc/self/cgroup").read_text().splitlines()
           if ":memory:" in line]
    if own:  # version 1
        parent, limit_file = "/sys/fs/cgroup/memory" + own[0], "memory.limit_in_bytes"
    else:  # version 2, in which a group with processes cannot have limited subgroups
        parent, limit_file = "/sys/fs/cgroup", "memory.max"
    try:
        cgroup = Path(tempfile.mkdtemp(prefix="hnswc-bench-", dir=parent))
        (cgroup / limit_file).write_text(str(limit))
    except OSError as error:
        raise Failure(f"a memory limit needs root and cgroups: {error}") from None
    return cgroup


def evict(directory):
    """Removes the files in a directory from the page cache."""
    os.sync()
    for path in filter(Path.is_file, directory.rglob("*")):
        with path.open() as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Server:
    """A cluster in `directory`, and its server while that runs."""

    def __init__(self, bindir, directory):
        self.bindir, self.directory = bindir, directory
        self.process = self.cgroup = self.sockets = None
        self.environment = {}  # variables that the server gets in addition

    @property
    def data(self):
        return self.directory / "data"

    @property
    def conninfo(self):
        return f"host={self.sockets} port=5432 user=postgres dbname=postgres"

    def create(self):
        shutil.rmtree(self.data, ignore_errors=True)
        run(self.bindir / "initdb", "-D", self.data, "-U", "postgres", "-A", "trust", "-N",
            "-E", "UTF8", "--locale=C", cwd=give_to_server(self.directory),
            preexec_fn=become_server)

    def copy(self):
        """Stops the server, and returns one for a temporary copy of the cluster."""
        self.stop()
        other = Server(self.bindir, give_to_server(scratch()))
        run("cp", "-a", "--reflink=auto", self.data, other.data)
        os.sync()  # or the kernel writes the copy during a measurement
        return other

    def start(self, settings, memory_limit=None):
        """Starts or restarts the server. memory_limit is in bytes."""
        self.stop()
        if memory_limit:
            evict(self.data)  # pages that are already cached would not count
            self.cgroup = create_cgroup(memory_limit)
        self.sockets = give_to_server(tempfile.mkdtemp(prefix="hnswc-bench-", dir="/tmp"))
        settings = {**settings, "listen_addresses": "", "port": 5432,
                    "unix_socket_directories": self.sockets}
        log = self.directory / "server.log"
        with log.open("w") as output:
            self.process = subprocess.Popen(
                [self.bindir / "postgres", "-D", self.data,
                 *(f"--{name}={value}" for name, value in settings.items())],
                stdout=output, stderr=output, cwd=self.directory, env=os.environ | self.environment,
                preexec_fn=lambda: become_server(self.cgroup))
        while self.process.poll() is None:
            with contextlib.suppress(psycopg.OperationalError), psycopg.connect(self.conninfo):
                return
            time.sleep(0.05)
        raise Failure(f"the server did not start:\n{log.read_text()}")

    def stop(self):
        if self.process:
            self.process.send_signal(signal.SIGINT)
            self.process.wait()
            shutil.rmtree(self.sockets)
        if self.cgroup:
            self.cgroup.rmdir()
        self.process = self.cgroup = None

    def process_files(self, name):
        """Returns the text of /proc/PID/name for the postmaster and each of its children."""
        texts = []
        for path in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                parent = (path / "stat").read_text().rpartition(")")[2].split()[1]
                if str(self.process.pid) in (path.name, parent):
                    texts.append((path / name).read_text())
        return texts

    def cpu_seconds(self):
        """Returns the CPU time of all processes of the server, including those that ended."""
        ticks = sum(int(field) for text in self.process_files("stat")
                    for field in text.rpartition(")")[2].split()[11:15])  # utime to cstime
        return ticks / os.sysconf("SC_CLK_TCK")

    def disk_reads(self):
        """Returns the bytes that the server has read from disk, and the read requests that the
        disk has served for all programs; 0 if the file system is not on one block device."""
        size = sum(int(text.split("\nread_bytes:")[1].split()[0])
                   for text in self.process_files("io"))
        device = self.data.stat().st_dev
        counters = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        return size, int(counters.read_text().split()[0]) if counters.exists() else 0

    def disk_latency(self):
        """Returns the median seconds to read a random page of the largest file from disk."""
        path = max(self.data.glob("base/*/*"), key=lambda file: file.stat().st_size)
        pages, buffer, times = path.stat().st_size // PAGE, mmap.mmap(-1, PAGE), []
        file = os.open(path, os.O_RDONLY | os.O_DIRECT)
        for _ in range(500):
            start = time.perf_counter()
            os.preadv(file, [buffer], PAGE * random.randrange(pages))
            times.append(time.perf_counter() - start)
        os.close(file)
        return statistics.median(times)
