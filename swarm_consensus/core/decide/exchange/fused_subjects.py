"""
Shared base for fusion methods that do not pool all evidence: one round-based neighbour protocol per
subject (averages.py, robust_fusion.py).
"""

from __future__ import annotations

from collections import Counter
from random import Random
from typing import Generic, Protocol, TypeVar

from swarm_consensus.core.decide.protocol.effects import FusionSend
from swarm_consensus.core.decide.protocol.neighbours import Neighbours
from swarm_consensus.core.decide.values.types import RobotEvidence
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER
from swarm_consensus.core.loop.values.config import RuntimeConfig

# Topic on which robots announce their neighbours; no subject has an empty name.
HEARS_TOPIC = ''


class FusionProtocol(Protocol):
    """Interface of one subject's protocol."""

    dropped: Counter[str]

    def pass_time(self, ticks: int) -> None:
        """Advance the timers by `ticks`."""

    def ticks_until_due(self) -> int:
        """Return the number of ticks, at least 1, until the next timer is due."""

    def take_effects(self) -> list[FusionSend]:
        """Return the messages to send now."""


class SubjectState(Protocol):
    """State kept for one subject."""

    @property
    def protocol(self) -> FusionProtocol:
        """Return the subject's protocol."""


WorkT = TypeVar('WorkT', bound=SubjectState)


def ticks(config: RuntimeConfig, time_ns: int) -> int:
    """Convert a duration to whole ticks, at least 1."""
    return max(1, time_ns // config.tick_ns)


def hello_ticks(config: RuntimeConfig, resend_ns: int) -> int:
    """Return the hello interval in ticks; hellos double as heartbeats and are as frequent."""
    return ticks(config, min(resend_ns, config.presence_period_ns))


class FusedSubjects(Generic[WorkT]):
    """
    The subjects of one robot that use the same fusion method.

    :param neighbours: the robots in range.
    :ivar round_ticks: number of ticks between rounds.
    """

    def __init__(self, core: Core, neighbours: Neighbours, random: Random) -> None:
        self._config = core.config
        self._incarnation = core.boot.incarnation
        self._coordinator = core.coordinator
        self._neighbours = neighbours
        self._random = random
        self._subjects: dict[str, WorkT] = {}
        self._now = 0
        self.round_ticks = hello_ticks(core.config, core.config.belief_resend_ns)

    def pass_time(self, ticks: int) -> None:
        """Advance the timers by `ticks`."""
        self._now += ticks
        for state in self._subjects.values():
            state.protocol.pass_time(ticks)

    def ticks_until_due(self) -> int:
        """Return the number of ticks, at least 1, until the next timer is due."""
        due = [state.protocol.ticks_until_due() for state in self._subjects.values()]
        return min(due, default=NEVER)

    def step(self, now_ns: int) -> list[str]:
        """Contribute this robot's current beliefs and return the updated subjects."""
        raise NotImplementedError

    def _own_evidence(self, subject: str, now_ns: int) -> tuple[RobotEvidence, int] | None:
        """Return this robot's unexpired evidence on a subject and its age in ns."""
        held = self._coordinator.subjects.beliefs(subject, now_ns).get(self._config.robot)
        return None if held is None else (held.evidence, max(0, now_ns - held.born_ns))

    def take_effects(self) -> list[FusionSend]:
        """Return the messages to send now."""
        effects: list[FusionSend] = []
        for state in self._subjects.values():
            effects += state.protocol.take_effects()
            if state.protocol.dropped:
                self._coordinator.dropped.update(state.protocol.dropped)
                state.protocol.dropped.clear()
        return effects
