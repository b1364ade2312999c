"""Installs PostgreSQL, hnswc and the peers in the cache. Never changes the system's PostgreSQL."""
import functools
import json
import os
import re
import shutil
import sys
from dataclasses import dataclass, replace
from importlib import metadata
from pathlib import Path

from .common import CPUS, ROOT, Failure, Unavailable, cache, digest, run, say, scratch

CONDA_PACKAGES = {
    "postgres": ("postgresql=18", "pgvector"),
    "faiss": ("faiss=1.7.4=*cpu*", "numpy<2"),  # newer packages are built without AVX2
    "models": ("onnxruntime=*=*cpu*", "pytorch-cpu", "transformers", "numpy"),
}
VENV = ROOT / "test/tools/venv"
PINNED_PYTHON = "python" + (ROOT / ".python-version").read_text().strip()
SOURCES = ("Makefile", "hnswc.control", "migrate/*.sql", "sql/*.*", "src/**/*.[ch]", "src/*.map")


@dataclass
class Installation:
    """PostgreSQL with one extension."""
    bindir: Path
    settings: dict  # that the server needs to find the extension
    postgres: str  # version of PostgreSQL
    extension: str  # name for CREATE EXTENSION
    version: str  # version of the extension, or its commit
    code_key: str  # installations with the same key can use the same index
    catalog_key: str  # installations with the same key can use the same cluster


def conda_environment(name):
    """Returns the directory of an environment with packages from conda-forge."""
    packages = CONDA_PACKAGES[name]
    path = cache("conda") / f"{name}-{digest(packages)}"
    if not (path / "complete").exists():
        if not shutil.which("micromamba"):
            raise Unavailable(f"micromamba is needed to install {' and '.join(packages)}; see "
                              "https://mamba.readthedocs.io")
        say(f"installing {' and '.join(packages)} from conda-forge")
        shutil.rmtree(path, ignore_errors=True)
        run("micromamba", "create", "-y", "-p", path, "--override-channels", "-c", "conda-forge",
            *packages)
        (path / "complete").touch()
    return path


def conda_version(environment, package):
    record = next((environment / "conda-meta").glob(f"{package}-[0-9]*.json"))
    return json.loads(record.read_text())["version"]


def enter_python_environment(python: str = "") -> None:
    """Starts the program again with the packages of requirements.txt, unless it has them."""
    path = cache(python or "python")
    if Path(sys.prefix) != path:
        run(VENV, path, python, input=(ROOT / "bench/requirements.txt").read_text())
        os.execv(path / "bin/python", [path / "bin/python", *sys.argv])


def pypi_environment(package, version):
    """Returns the directory of a virtual environment with numpy and a package from PyPI."""
    path = cache("pypi") / f"{package}-{version}"
    try:
        run(VENV, path, PINNED_PYTHON,
            input=f"{package}=={version}\nnumpy=={metadata.version('numpy')}")
    except Failure as failure:
        raise Unavailable(f"pip could not install {package} {version} from PyPI: "
                          + str(failure).splitlines()[-1]) from None
    return path


def debian_version(package):
    try:
        return run("dpkg-query", "-W", "-f", "${source:Upstream-Version}", package)
    except Failure:
        return "unknown"


def system_pg_config():
    return os.environ.get("PG_CONFIG") or "pg_config"


def english_stop_words():
    """Returns the file with the stop words of PostgreSQL's text search."""
    return Path(run(system_pg_config(), "--sharedir")) / "tsearch_data/english.stop"


def conda_pg_config():
    return conda_environment("postgres") / "bin/pg_config"


def postgres_version(pg_config):
    return run(pg_config, "--version").split()[1]


def git(*arguments):
    return run("git", "-C", ROOT, *arguments)


@functools.cache
def tree_version():
    """Returns the commit of the working tree, with "+" if the measured code differs from it."""
    if not (ROOT / ".git").exists():
        return "unknown"
    changed = git("status", "--porcelain", "src", "sql", "Makefile")
    return git("rev-parse", "--short", "HEAD") + ("+" if changed else "")


def pgvector():
    environment = conda_environment("postgres")
    postgres = postgres_version(conda_pg_config())
    version = conda_version(environment, "pgvector")
    key = digest(postgres, "pgvector", version)
    return Installation(environment / "bin", {}, postgres, "vector", version, key, key)


def installed(pg_config, extension):
    """Describes an extension that the server has already."""
    control = Path(run(pg_config, "--sharedir")) / f"extension/{extension}.control"
    if not control.exists():
        raise Failure(f"the server has no extension {extension}: {control} does not exist")
    version = re.search(r"^default_version *= *'(.*)'", control.read_text(), re.M)[1]
    key = digest(run(pg_config), extension, version)
    return Installation(Path(run(pg_config, "--bindir")), {}, postgres_version(pg_config),
                        extension, version, key, key)


def hnswc(pg_config, commit=None):
    """Builds a commit, or else the working tree, and installs it in a directory of its own."""
    source = scratch()
    if commit:
        version = git("rev-parse", "--short", "--verify", commit + "^{commit}")
        git("archive", "-o", source / "source.tar", version)
        run("tar", "-xf", "source.tar", cwd=source)
    else:
        version = tree_version()
        run("cp", "--parents", *source_files(ROOT), source, cwd=ROOT)
    postgres = postgres_version(pg_config)
    # Before version 18, a server finds extensions only in its own directories, so it is copied.
    # That would not work with conda-forge's server, whose paths are fixed.
    needs_copy = int(re.match(r"\d+", postgres)[0]) < 18
    code_key = digest(run(pg_config), [(source / f).read_bytes() for f in source_files(source)])
    root = cache("installations") / code_key
    if not root.exists():
        say(f"compiling hnswc {version} for PostgreSQL {postgres}")
        staging = scratch()
        if needs_copy:
            copy_postgres(pg_config, staging)
        make_install(source, pg_config, staging)
        try:
            staging.rename(root)
        except OSError:
            if not root.exists():  # otherwise another run was faster
                raise
    share, libraries = (relocated(pg_config, name, root) for name in ("--sharedir", "--pkglibdir"))
    scripts = [script.read_bytes() for script in sorted(share.glob("extension/hnswc*"))]
    paths = {"extension_control_path": f"{share}:$system",
             "dynamic_library_path": f"{libraries}:$libdir"}
    return Installation(relocated(pg_config, "--bindir", root if needs_copy else Path("/")),
                        {} if needs_copy else paths, postgres, "hnswc", version, code_key,
                        digest(run(pg_config), scripts))


def hnswc_pgvector(commit=None):
    """Like hnswc(), for the extension that indexes pgvector's types."""
    own = hnswc(conda_pg_config(), commit)
    return replace(own, extension="hnswc_pgvector",
                   catalog_key=digest(own.catalog_key, pgvector().catalog_key))


def make_install(source, pg_config, root):
    """Uses the system's gcc with PostgreSQL's flags, except warnings that it may not know."""
    flags = [flag for flag in run(pg_config, "--cflags").split() if not flag.startswith("-W")]
    flags.append("-std=gnu17")  # for commits that are not valid C23; the others override it
    (source / "xlocale.h").touch()  # conda-forge's headers include it, but glibc removed it
    run("make", "-sC", source, f"-j{len(CPUS)}", "install", f"PG_CONFIG={pg_config}",
        f"DESTDIR={root}", "CC=gcc", f"CFLAGS={' '.join(flags)} -g", "with_llvm=no")


def source_files(tree):
    return sorted(file.relative_to(tree) for pattern in SOURCES for file in tree.glob(pattern))


def relocated(pg_config, option, root):
    """Returns the place of one of PostgreSQL's directories under `root`."""
    return root / run(pg_config, option).lstrip("/")


def copy_postgres(pg_config, root):
    """Copies PostgreSQL without hnswc. A server finds its files relative to its executable."""
    def link_or_copy(source, target):
        try:
            os.link(os.path.realpath(source), target)
        except OSError:
            if os.path.exists(source):  # not a dangling symbolic link
                shutil.copy2(source, target)

    for option in ("--bindir", "--pkglibdir", "--sharedir"):
        shutil.copytree(run(pg_config, option), relocated(pg_config, option, root),
                        ignore=shutil.ignore_patterns("hnswc*", "bitcode", "man"),
                        copy_function=link_or_copy, dirs_exist_ok=True)
    copied_pg_config = relocated(pg_config, "--bindir", root) / "pg_config"
    if not run(copied_pg_config, "--pkglibdir").startswith(str(root)):
        raise Failure(f"a copy of the server of {pg_config} would not use its own libraries")


@functools.cache
def client():
    """Compiles client.c and returns the program."""
    program, pg_config = scratch() / "client", system_pg_config()
    run("gcc", "-std=gnu2x", "-O2", "-o", program, ROOT / "bench/client.c",
        "-I" + run(pg_config, "--includedir"), "-L" + run(pg_config, "--libdir"), "-lpq")
    return program


@functools.cache
def cloud_disk():
    """Compiles cloud_disk.c and returns the library."""
    library = scratch() / "cloud_disk.so"
    run("gcc", "-std=gnu2x", "-O2", "-shared", "-fPIC", "-o", library, ROOT / "bench/cloud_disk.c",
        "-ldl")
    return library


@functools.cache
def hnswlib_peer():
    """Compiles hnswlib_peer.cpp for this processor, as is usual for hnswlib."""
    program = scratch() / "hnswlib_peer"
    run("g++", "-std=gnu++23", "-O3", "-march=native", "-pthread", "-o", program,
        ROOT / "bench/hnswlib_peer.cpp")
    return program
