"""Paths, errors, messages and external programs."""
import atexit
import functools
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CPUS = sorted(os.sched_getaffinity(0))
MEMORY = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")  # bytes
MB = 1 << 20
PAGE = 8192  # bytes


class Failure(Exception):
    """Ends the program with a message for the user."""


class Unavailable(Failure):
    """A side cannot run on this machine. The other sides still run."""


def say(text):
    print(text, file=sys.stderr, flush=True)


def progress(items, title, total=None):
    """Iterates over items, with a progress bar on a terminal and one line otherwise."""
    from tqdm import tqdm  # not at the top: `report --check` needs only the standard library

    if not sys.stderr.isatty():
        say(title)
    return tqdm(items, title, total, leave=False, disable=None)


def run(*command, **options):
    """Runs a program and returns its output. Raises Failure if it fails."""
    words = [str(word) for word in command]
    try:
        done = subprocess.run(words, capture_output=True, text=True, check=False, **options)
    except FileNotFoundError:
        raise Failure(f"{words[0]} is not installed") from None
    if done.returncode:
        raise Failure(f"{' '.join(words)} failed:\n{(done.stdout + done.stderr)[-3000:]}")
    return done.stdout.strip()


def process_cpu_seconds(pid):
    """Returns the CPU time that a running process has used."""
    return int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e9


def digest(*parts):
    """Returns a short hash of the values, for the name of a cached file."""
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:12]


@functools.cache
def cache(name):
    """Returns a subdirectory of the cache. It is not in the home directory, because root runs
    servers as another user."""
    root = Path(os.environ.get("HNSWC_BENCH_CACHE", f"/var/tmp/hnswc-bench-{os.getuid()}"))
    root.mkdir(parents=True, exist_ok=True)
    if root.stat().st_uid != os.getuid():
        raise Failure(f"{root} belongs to another user: set HNSWC_BENCH_CACHE")
    (root / name).mkdir(exist_ok=True)
    return root.resolve() / name


def scratch():
    """Returns a new directory in the cache's file system. It is removed when the program ends."""
    path = Path(tempfile.mkdtemp(dir=cache("scratch")))
    path.chmod(0o755)
    atexit.register(shutil.rmtree, path, ignore_errors=True)
    return path


def debian_package(name):
    """Returns a directory with the files of a Debian package, which is downloaded once."""
    files = cache("packages") / name
    if not files.exists():
        folder = scratch()
        run("apt-get", "-o", "APT::Sandbox::User=root", "download", name, cwd=folder)
        run("dpkg-deb", "-x", *folder.glob("*.deb"), folder / name)
        (folder / name).rename(files)
    return files
