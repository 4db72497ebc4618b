"""
What a robot knows about its own load, apart from the log.

The log may be wrong in two ways. It has a load on this robot's name, but the machine is a spare.
Or the robot has a load, but a restore or a recovery has lost the pickup.
"""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.records import generation_start
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.findings import acknowledged
from swarm_consensus.core.loop.interface.own_record import OwnRecord
from swarm_consensus.features.fleet.tasks.finding_kinds import LOAD_UNKNOWN
from swarm_consensus.features.fleet.tasks.manifest import LOAD_KEY, MANIFEST, NEW_DISK_KEY
from swarm_consensus.features.fleet.tasks.protocol.itinerary import DISOWNED
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.records import KeptLoad, LoadUnchecked


class LoadMemory:
    """
    The records about the load. A write that a full disk refuses is repeated by the next `step`.

    :ivar is_new: whether a load in the log may be on an earlier machine with this name.
    """

    def __init__(self, core: Core) -> None:
        self._core = core
        self._robot = core.config.robot
        self._state = with_tasks(core.state)
        self._load: OwnRecord[KeptLoad] = OwnRecord(core, MANIFEST, LOAD_KEY)
        self._unchecked: OwnRecord[LoadUnchecked] = OwnRecord(core, MANIFEST, NEW_DISK_KEY)
        has_no_history = core.boot.disk_is_new and self._load.value is None
        self.is_new = has_no_history or self._unchecked.value is not None

    @property
    def unknown_load(self) -> str:
        """The transport whose load the robot may carry although the log denies it, or ''."""
        kept = self._load.value
        if kept is None or kept.generation == self._core.boot.swarm or not self._state.index:
            return ''
        return '' if self._state.tasks.loads.get(self._robot) == kept.task else kept.task

    def remember(self, task: str) -> bool:
        """Store that the robot has a load, or is about to; return False if the disk is full."""
        kept = self._load.value
        is_stored = kept is not None and (kept.task, kept.generation) == (
            task,
            self._core.boot.swarm,
        )
        if is_stored:
            return True
        return self._load.store(KeptLoad(task, self._core.boot.swarm, self._state.index))

    def step(self, *, caught_up: bool) -> None:
        """Follow the log; `caught_up` says that it is applied up to where it was at this boot."""
        state = self._state
        task = state.tasks.loads.get(self._robot, '')
        if self.is_new and caught_up and (not task or self._awaits_person(task)):
            self.is_new = False
        self._unchecked.store(LoadUnchecked() if self.is_new else None)
        kept = self._load.value
        if self.unknown_load:
            if acknowledged(state.keyvalue, LOAD_UNKNOWN.code, self._robot) >= generation_start(
                state.index
            ):
                self._load.store(None)
        elif kept is not None and self._is_delivered(kept, task):
            self._load.store(None)
        elif kept is not None and kept.task == task:
            # A new generation knows the load too.
            self.remember(task)

    def _is_delivered(self, kept: KeptLoad, task: str) -> bool:
        """Return whether the log has taken a load off the robot; `task` is its load in the log."""
        knows_pickup = kept.generation == self._core.boot.swarm and self._state.index >= kept.index
        return knows_pickup and task != kept.task

    def _awaits_person(self, task: str) -> bool:
        book = self._state.tasks
        record = book.live[task]
        is_held_up = record.reason == DISOWNED or not book.itineraries[task].resumable
        return is_held_up and not record.holders

    def findings(self) -> Iterator[Finding]:
        """Yield the finding about a load that the log does not know."""
        if task := self.unknown_load:
            yield LOAD_UNKNOWN.finding(
                f"the robot may carry the load of '{task}', but a restore or a recovery has lost "
                'that pickup; it takes no tasks',
                f'unload it, and run `swarm acknowledge load-unknown --robot {self._robot}`',
                event=generation_start(self._state.index),
            )
