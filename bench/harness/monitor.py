"""Watches a running build: its temporary files, and the CPU time of its processes."""
import collections
import contextlib
import os
import threading
from concurrent.futures import ThreadPoolExecutor

from .common import process_cpu_seconds


@contextlib.contextmanager
def sampling(monitor):
    """Calls monitor.sample() in a thread every monitor.INTERVAL seconds, and once at the end."""
    finished = threading.Event()

    def repeat():
        while not finished.wait(monitor.INTERVAL):
            monitor.sample()
        monitor.sample()

    with ThreadPoolExecutor(1) as pool:
        thread = pool.submit(repeat)
        try:
            yield monitor
        finally:
            finished.set()
        thread.result()


class TemporaryFiles:
    """Finds the most space that the files under a directory take at one time."""
    INTERVAL = .05

    def __init__(self, directory):
        self.directory = directory
        self.peak = 0  # bytes

    def sample(self):
        size = 0
        for folder, _, names in os.walk(self.directory):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    size += 512 * os.stat(os.path.join(folder, name)).st_blocks
        self.peak = max(self.peak, size)


class Phases:
    """Estimates how long each phase of a build would take if each process had its own core: in each
    interval, the CPU time of the busiest process counts.

    progress() returns the name of the current phase, and the ids of the build's processes."""
    INTERVAL = .2  # many time slices of the scheduler, so that all busy processes get their share

    def __init__(self, progress, cpu_seconds=process_cpu_seconds):
        self.progress, self.cpu_seconds = progress, cpu_seconds
        self.used = {pid: cpu_seconds(pid) for pid in progress()[1]}  # at the previous sample
        self.processes = collections.Counter()  # by phase, the most that ran at one time
        self.total = collections.Counter()  # by phase, CPU seconds of all processes
        self.busiest = collections.Counter()  # by phase, estimated seconds
        self.phase = "initializing"

    def sample(self):
        phase, pids = self.progress()
        self.phase = phase or self.phase  # a build that has just ended has no phase
        steps = []
        for pid in pids:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a worker has ended
                seconds = self.cpu_seconds(pid)
                steps.append(seconds - self.used.get(pid, 0))
                self.used[pid] = seconds
        self.processes[self.phase] = max(self.processes[self.phase], len(steps))
        self.total[self.phase] += sum(steps)
        self.busiest[self.phase] += max(steps, default=0)

    def rows(self):
        """Returns a row for each phase, and one for the whole build."""
        figures = [(phase, self.processes[phase], self.total[phase], seconds)
                   for phase, seconds in self.busiest.items() if seconds > 0]
        figures.append(("all", max(self.processes.values()), sum(self.total.values()),
                        sum(self.busiest.values())))
        return [{"phase": phase.removeprefix("building index: "), "processes": processes,
                 "build_cpu_s": total, "estimated_s": seconds, "estimated_speedup": total / seconds}
                for phase, processes, total, seconds in figures]
