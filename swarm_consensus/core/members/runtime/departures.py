"""
Hands over the vote of a robot that shuts down or is out of service.

The robot announces that it leaves, and stays until the leader has swapped it with a learner. A
robot that only restarts announces nothing. The leader also replaces voters that have left without
that, if there are several: a rolling restart takes one at a time.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.interface.findings import first_seen
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.messages import DepartureRequest, DepartureResponse, Leaving
from swarm_consensus.core.radio.guard import Receipt

# A voter waits this long for its successor. Launchers send their second signal after 5 s.
HANDOVER_NS = 4 * SECOND
REPEAT_NS = SECOND // 4
# The leader waits this long before it acts, since the learners may be shutting down too.
GATHER_NS = SECOND // 2


class Departures(Feature):
    """
    Announces this robot's departure, and tells Raft which robots leave.

    :param controls: the features that implement `robots_out_of_service`.
    """

    requests_at_boot = (DepartureRequest,)
    messages = (Leaving,)

    def __init__(self, core: Core, controls: Sequence[Feature]) -> None:
        self._core = core
        self._controls = controls
        # When each robot has last announced that it leaves.
        self._announced_ns: dict[str, int] = {}
        # On the leader: since when it has known of each voter that leaves.
        self._leaving_ns: dict[str, int] = {}
        # When this robot leaves at the latest; None unless it waits for its successor.
        self._deadline_ns: int | None = None
        self._repeat_ns = 0
        # The end of the log when this robot was first seen without a vote; None while it has one.
        self._demoted_index: int | None = 0

    def handle(self, request: DepartureRequest, now_ns: int, outputs: list[Output]) -> None:
        """Begin the departure; a `DepartureResponse` follows."""
        core = self._core
        if core.raft.has_quorum and core.config.voters_max and self._has_spare_members:
            self._deadline_ns = now_ns + HANDOVER_NS
            self._continue_departure(self._deadline_ns, now_ns, outputs)
        else:
            outputs.append(DepartureResponse())

    def receive(
        self, receipt: Receipt[object], message: Leaving, now_ns: int, outputs: list[Output]
    ) -> None:
        """Record that a peer leaves."""
        self._announced_ns[receipt.sender] = now_ns

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while this robot waits for its successor; a leader also watches departures."""
        if self._deadline_ns is not None:
            return 1
        return self._core.config.heartbeat_ticks if self._leaving_ns else NEVER

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Continue this robot's departure, and update the leader's view."""
        core = self._core
        if self._deadline_ns is not None:
            self._continue_departure(self._deadline_ns, now_ns, outputs)
        if core.raft.leader != core.config.robot:
            return
        voters = set(core.raft.membership.voters)
        announced = self._announced_departures(now_ns)
        departing = announced | core.members.left
        leaving = voters & departing
        if len(leaving) == 1:
            leaving &= announced
        self._leaving_ns = first_seen(self._leaving_ns, leaving, now_ns)
        due = {
            robot for robot, since_ns in self._leaving_ns.items() if now_ns - since_ns >= GATHER_NS
        }
        core.raft.host.leaving = due | (departing - voters)
        core.raft.host.out_of_service = {
            robot for feature in self._controls for robot in feature.robots_out_of_service()
        }

    @property
    def _has_spare_members(self) -> bool:
        membership = self._core.raft.membership
        return bool(membership.learners) or membership.joint

    def _announced_departures(self, now_ns: int) -> set[str]:
        return {
            robot for robot, at_ns in self._announced_ns.items() if now_ns - at_ns < HANDOVER_NS
        }

    def _continue_departure(self, deadline_ns: int, now_ns: int, outputs: list[Output]) -> None:
        core = self._core
        robot = core.config.robot
        if now_ns >= self._repeat_ns:
            self._repeat_ns = now_ns + REPEAT_NS
            self._announced_ns[robot] = now_ns
            core.sender.offer(Leaving(), ())
        membership = core.raft.membership
        if robot in (*membership.voters, *membership.outgoing):
            self._demoted_index = None
        elif self._demoted_index is None:
            self._demoted_index = core.raft.last_index
        # Until the change is committed, the next leader may need the old voters.
        may_vote = self._demoted_index is None or core.raft.commit_index < self._demoted_index
        is_needed = may_vote or core.raft.leader == robot
        staying = set(core.members.alive(now_ns)) - self._announced_departures(now_ns)
        is_being_replaced = membership.joint or robot not in membership.voters
        if is_needed and (is_being_replaced or staying.intersection(membership.learners)):
            if now_ns < deadline_ns:
                return
            outputs.append(Notice('no learner has taken over the vote in time', warning=True))
        self._deadline_ns = None
        outputs.append(DepartureResponse())
