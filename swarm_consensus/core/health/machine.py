"""
The disk, the clock, the Wi-Fi and the kernel limits of a robot's machine.

A full or slow disk is a finding of the robot. The other facts are harmless in a trial on one
machine, or need a comparison, so the robot only reports them and `swarm doctor` judges them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
import os
from pathlib import Path
import re
import time

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import DISK_FULL, DISK_SLOW, NO_ROOM
from swarm_consensus.core.health.open_nodes import OpenNodes
from swarm_consensus.core.health.wifi import PowerSaving, read_power_saving

# Key of the report among the diagnostic values of consensus_node.
MACHINE = 'machine'
# A log grows to 16 MiB by default, and a snapshot is written before the old one is removed.
FREE_BYTES_LOW = 100_000_000
FREE_BYTES_NONE = 1_000_000
# A disk is slow if those of its last writes that ended within `RECENT_S` took `SLOW_S` in total.
RECENT_S = 60.0
SLOW_S = 2.0
_IN_MEMORY = ('tmpfs', 'ramfs')
_CLEANED = ('/tmp', '/var/tmp')


@value
class KernelLimits:
    """Values of /proc/sys/net, in bytes."""

    wmem_max: int
    rmem_max: int
    unres_qlen_bytes: int


@value
class MachineReport:
    """
    Facts about a machine; None stands for unknown.

    :param time_ns: the wall clock, also under `use_sim_time`.
    :param temporary: why the storage directory does not last; '' if it does.
    :param write_s: median duration of the last writes of the log.
    :param open_nodes: None if the swarm is open.
    """

    time_ns: int
    directory: str
    temporary: str
    free_bytes: int | None
    write_s: float | None
    kernel: KernelLimits | None
    power_saving: PowerSaving | None = None
    open_nodes: OpenNodes | None = None

    def to_text(self) -> str:
        """Return the report as JSON."""
        return msgspec.json.encode(self).decode()


class MachineMonitor:
    """
    Measures the machine of one robot, given its storage directory. It is not thread-safe.

    :param writes: `DiskWrites.recent` of the robot; empty if it does not run.
    :param power_saving: returns the state of the Wi-Fi; the default can block.
    """

    def __init__(
        self,
        directory: Path,
        writes: Iterable[tuple[float, float]] = (),
        power_saving: Callable[[], PowerSaving] = read_power_saving,
    ) -> None:
        self._power_saving = power_saving
        self._directory = directory
        self._why_temporary = why_temporary(directory)
        self._writes = writes

    def findings(self) -> Iterator[Finding]:
        """Yield the findings of the disk."""
        yield from full_disk_findings(
            _printable_path(self._directory), _free_bytes(self._directory)
        )
        now_s = time.monotonic()
        recent_s = [took_s for end_s, took_s in self._writes if now_s - end_s <= RECENT_S]
        if sum(recent_s) >= SLOW_S:
            yield slow_disk_finding(max(recent_s), 'up to')

    def report(self, open_nodes: OpenNodes | None = None) -> MachineReport:
        """Return the current facts."""
        writes_s = sorted(took_s for _, took_s in self._writes)
        return MachineReport(
            time_ns=time.time_ns(),
            directory=_printable_path(self._directory),
            temporary=self._why_temporary,
            free_bytes=_free_bytes(self._directory),
            write_s=writes_s[(len(writes_s) - 1) // 2] if writes_s else None,
            kernel=kernel_limits(),
            power_saving=self._power_saving(),
            open_nodes=open_nodes,
        )


def full_disk_findings(directory: str, free_bytes: int | None) -> Iterator[Finding]:
    """Yield a finding if the disk of a directory is full or nearly so."""
    if free_bytes is not None and free_bytes < FREE_BYTES_LOW:
        full = free_bytes < FREE_BYTES_NONE
        yield DISK_FULL.finding(
            f'the disk of {directory} '
            + ('is full' if full else f'has only {free_bytes // 1_000_000} MB free'),
            'free some space, since the log stops on a full disk',
            Severity.ERROR if full else Severity.WARNING,
        )


def no_room_findings(refusals: Iterable[str]) -> Iterator[Finding]:
    """Yield a finding for each of `RobotDisk.refusals`."""
    return (NO_ROOM.finding(text, 'free some space on this disk') for text in refusals)


def slow_disk_finding(write_s: float, bound: str) -> Finding:
    """Return the finding for a slow disk; `bound` is the word before the duration."""
    return DISK_SLOW.finding(
        f'disk writes take {bound} {write_s:.2f} s, and delay every commit',
        'move other writers off this disk, or set `storage: {folder: ...}` to a faster one',
    )


def why_temporary(path: Path, mounts: Path = Path('/proc/self/mounts')) -> str:
    """Return why the files at a path do not last, or '' if no reason is known."""
    path = path.resolve()
    mount_point = '/'
    kind = ''
    # psutil 5 would also query each mount point, and so wait for a network disk that is gone.
    try:
        lines = mounts.read_text(errors='surrogateescape').splitlines()
    except OSError:
        lines = []  # only Linux has the file
    for _, escaped, file_system, *_ in (line.split(' ') for line in lines):
        mounted = re.sub(r'\\([0-7]{3})', lambda code: chr(int(code[1], 8)), escaped)
        if path.is_relative_to(mounted) and len(mounted) >= len(mount_point):
            mount_point = mounted
            kind = file_system
    if kind in _IN_MEMORY:
        return f'is in memory ({kind}), and is lost at a reboot'
    if kind == 'overlay' and mount_point == '/':
        return 'is on an overlay file system, and is lost with its container'
    if cleaned := next((root for root in _CLEANED if path.is_relative_to(root)), ''):
        return f'is below {cleaned}, which the system cleans'
    return ''


def kernel_limits(sysctl: Path = Path('/proc/sys/net')) -> KernelLimits | None:
    """Return the limits; they are unknown outside Linux and in containers that hide them."""
    names = 'core/wmem_max', 'core/rmem_max', 'ipv4/neigh/default/unres_qlen_bytes'
    try:
        return KernelLimits(*(int((sysctl / name).read_text()) for name in names))
    except OSError:
        return None


def _free_bytes(directory: Path) -> int | None:
    try:
        disk = os.statvfs(directory)
    except OSError:
        return None
    return disk.f_bavail * disk.f_frsize


def _printable_path(path: Path) -> str:
    """Return a path as text that can be encoded, whatever bytes its name has."""
    return str(path).encode(errors='backslashreplace').decode()
