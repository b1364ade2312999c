"""Controls the simulated cloud disk. ../cloud_disk.c describes its model."""
import mmap
import time
from typing import NamedTuple

from . import install
from .common import PAGE, scratch

FIELDS = 5  # of 8 bytes each, at the start of struct Disk: the switch `slow`, and the counters
REST = .06  # seconds after which an idle disk allows a full burst: more than BURST_NS


class Counters(NamedTuple):
    waited_ms: float  # by all processes together
    disk_reads: float
    disk_read_kb: float
    disk_written_kb: float


class Disk:
    """Counts the reads of all programs that are started with `environment`."""

    def __init__(self):
        self.path = scratch() / "disk"
        self.path.write_bytes(bytes(8 * FIELDS))
        with self.path.open("r+b") as file:
            self.fields = memoryview(mmap.mmap(file.fileno(), 8 * FIELDS)).cast("q")
        self.environment = {"LD_PRELOAD": str(install.cloud_disk()),
                            "HNSWC_CLOUD_DISK": str(self.path)}

    def counters(self):
        """Returns the totals since the disk was created."""
        _, waited_ns, reads, pages_read, pages_written = self.fields
        return Counters(waited_ns / 1e6, reads, pages_read * PAGE / 1024,
                        pages_written * PAGE / 1024)

    def bytes_read(self):
        return 1024 * self.counters().disk_read_kb

    def measure(self, action):
        """Calls action() after the disk has been idle, and returns its Counters. Reads take their
        time only during this call."""
        time.sleep(REST)
        before = self.counters()
        self.fields[0] = 1
        try:
            action()
        finally:
            self.fields[0] = 0
        return Counters(*(new - old for new, old in zip(self.counters(), before)))
