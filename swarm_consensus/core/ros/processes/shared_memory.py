"""
Moves a node from the shared memory of Fast DDS to UDP, and detects that this memory was deleted.

systemd-logind deletes a user's files in /dev/shm at their last logout, and Fast DDS does not
notice. New segments would not help: a camera driver of the same user has lost its own, and cannot
reach any new reader through them.
"""

from __future__ import annotations

from collections.abc import Callable
import json
import os
from pathlib import Path
import re
import threading

from swarm_consensus.core.ros.processes.standalone import builtin_udp_variables
from swarm_consensus.core.ros.sockets.descriptors import descriptor_target, open_descriptors

PERIOD_S = 2.0
# Names a JSON file with the variables that configure the node without shared memory.
UDP_VARIABLES = 'SWARM_UDP_VARIABLES'
# A participant keeps the lock file of its own segment open. Its mappings would also show the
# segments of peers, which are deleted whenever a peer exits.
_OWN_SEGMENT = re.compile(r'/dev/shm/fast(dds|rtps)_[0-9a-f]+_el( \(deleted\))?')


class SegmentWatch:
    """
    Watches the segments that this process has now.

    :param lost: called once in another thread, with the reason, after the next start was set to
        UDP.
    """

    def __init__(self, lost: Callable[[str], object]) -> None:
        self.period_s = PERIOD_S
        self._on_lost = lost
        self._descriptors = [each for each in open_descriptors() if _segment_lock_file(each)]
        # None until a loss is found.
        self._reporter: threading.Thread | None = None

    @property
    def has_segments(self) -> bool:
        """Return whether this process uses shared memory, so that `check` is needed."""
        return bool(self._descriptors)

    def check(self) -> None:
        """Start the report if a segment was deleted."""
        if self._reporter is not None:
            return
        if any(_segment_lock_file(each).endswith('(deleted)') for each in self._descriptors):
            # The report writes a file, and a slow disk must not delay the other watchdogs.
            self._reporter = threading.Thread(
                target=self._report_loss, name='segments', daemon=True
            )
            self._reporter.start()

    def close(self) -> None:
        """Wait for the report, if one is under way; call this after the last `check`."""
        if self._reporter is not None:
            self._reporter.join()

    def _report_loss(self) -> None:
        self._on_lost(
            'the shared memory of DDS in /dev/shm was deleted, as systemd-logind does at '
            f'logout unless `loginctl enable-linger` is set; {_replace_deleted_memory()}'
        )


def is_in_use() -> bool:
    """Return whether this process has a segment."""
    return any(map(_segment_lock_file, open_descriptors()))


def can_switch_to_udp() -> bool:
    """Return whether `switch_to_udp` would change the transports."""
    if file := os.environ.get(UDP_VARIABLES):
        return not _marker_file(file).exists()
    return bool(builtin_udp_variables())


def switch_to_udp() -> None:
    """Make the next start of this node use UDP; raises OSError."""
    if file := os.environ.get(UDP_VARIABLES):
        _marker_file(file).touch()
    else:
        # A restart executes the program again, with this environment.
        os.environ.update(builtin_udp_variables())


def resume_udp() -> None:
    """Configure DDS without shared memory if an earlier process of this node has given it up."""
    if (file := os.environ.get(UDP_VARIABLES)) and _marker_file(file).exists():
        os.environ.update(json.loads(Path(file).read_bytes()))


def _replace_deleted_memory() -> str:
    """Make the later starts of this node use UDP; return what follows for the user."""
    others = 'restart the other ROS programs of this user, such as camera drivers'
    if not os.environ.get(UDP_VARIABLES):
        return others
    try:
        switch_to_udp()
    except OSError as error:
        return f'the switch to UDP failed ({error}), so {others}'
    return f'UDP replaces it. Before the next start of the robot, {others}'


def _marker_file(file: str) -> Path:
    return Path(f'{file}.used')


def _segment_lock_file(descriptor: int) -> str:
    """Return the target of a file descriptor if it is the lock of a segment, or else ''."""
    target = descriptor_target(descriptor)
    return target if _OWN_SEGMENT.fullmatch(target) else ''
