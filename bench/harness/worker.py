"""Talks to the programs that run and time statements: client.c and the peers.

All of them print one line when they are ready. Then they read commands, one per line:

    VALUE FIRST COUNT SECONDS

A command sets the search's parameter (such as ef_search) to VALUE. It runs COUNT queries, starting
with number FIRST and continuing with the first after the last. It ends early after SECONDS. The
reply is one line. For each query it has the nanoseconds, the ids that were found, and a comma.
"""
import copy
import os
import subprocess
from pathlib import Path

import numpy as np

from .common import CPUS, Failure, process_cpu_seconds

NO_LIMIT = 10 ** 9
MEASURING_CPU = CPUS[-1]


def pin(pid):
    """Pins a process to the CPU on which everything is measured. A client and its backend share
    it, because waking another CPU takes longer than a fast query."""
    os.sched_setaffinity(pid, [MEASURING_CPU])


class Worker:
    def __init__(self, *command):
        self.name = Path(command[0]).name
        self.process = subprocess.Popen([str(word) for word in command], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.position = 0  # number of queries so far; each command continues after the last one
        self.prefix = ""  # precedes the VALUE of each command
        try:
            self.greeting = self.read_line().split()
        except BaseException:
            self.close()
            raise
        pin(self.process.pid)

    def with_prefix(self, prefix):
        """Returns a Worker that shares the process, and puts this text before each VALUE."""
        other = copy.copy(self)
        other.prefix = prefix
        return other

    def read_line(self):
        line = self.process.stdout.readline()
        if not line:
            raise Failure(f"{self.name} ended unexpectedly")
        return line

    def command(self, value, count, seconds):
        """Returns the text of each query's result."""
        print(f"{self.prefix}{value}", self.position, count, seconds, file=self.process.stdin,
              flush=True)
        results = self.read_line().split(",")[:-1]
        self.position += len(results)
        return results

    def latencies(self, value="default", count=NO_LIMIT, seconds=NO_LIMIT):
        """Runs `count` statements, or runs them for `seconds`. Returns the seconds of each."""
        return np.array([int(result.split(" ", 1)[0]) / 1e9
                         for result in self.command(value, count, seconds)])

    def answers(self, value, queries):
        """Runs each of the `queries` queries once. Returns the ids that each one found, and the
        mean latency in seconds."""
        first = self.position
        results = [list(map(int, result.split()))
                   for result in self.command(value, queries, NO_LIMIT)]
        return ([results[(query - first) % queries][1:] for query in range(queries)],
                np.mean([result[0] for result in results]) / 1e9)

    def backend_cpu_seconds(self):
        """Returns the CPU time that the backend of client.c, or tantivy_peer.py, has used."""
        return process_cpu_seconds(self.greeting[0])

    def close(self):
        self.process.kill()
        self.process.wait()
