"""Publishes a robot's notices and its status, on change and periodically."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.decide.beliefs.belief_flow import BeliefFlow
from swarm_consensus.core.decide.exchange.pace import EvidencePace
from swarm_consensus.core.health.robot.link_health import LinkHealth
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.status import RaftStatus
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import FeatureSet
from swarm_consensus.core.loop.interface.findings import FeatureFindings
from swarm_consensus.core.loop.notices import DropNotices, RaftNotices
from swarm_consensus.core.loop.values.events import (
    FlowNotification,
    Output,
    Peer,
    RobotStatus,
    StatusReport,
)
from swarm_consensus.core.members.admission import Admission
from swarm_consensus.core.members.handover import HandoverWatch
from swarm_consensus.core.members.pauses import disk_wait_findings
from swarm_consensus.core.members.protocol.swim import MemberView
from swarm_consensus.core.members.runtime.membership_service import MembershipService
from swarm_consensus.core.radio.pacing.allowances import Allowances
from swarm_consensus.core.radio.wire.frame import FrameCounters, TrafficClass


class Reporter:
    """
    Decides when to report the status of the swarm, and assembles it.

    :param flow: belief rate controller, whose limit is published to the producers.
    :ivar period_ns: the longest time between two reports.
    """

    def __init__(
        self,
        core: Core,
        features: FeatureSet,
        *,
        flow: BeliefFlow,
        pace: EvidencePace,
        counters: FrameCounters,
        allowances: Allowances,
        swim: MembershipService,
        admission: Admission,
    ) -> None:
        self._core = core
        self._features = features
        self._flow = flow
        self._pace = pace
        self._counters = counters
        self._swim = swim
        self._admission = admission
        self._findings = core.shared(FeatureFindings)
        self._findings.collect_from(features.all)
        self._links = LinkHealth(core)
        self._raft_notices = RaftNotices(core)
        self._drop_notices = DropNotices(core, allowances)
        election_ns = core.config.election_ticks * core.config.tick_ns
        self._handover_watch = HandoverWatch(core.raft, election_ns)
        # The values at the last report. A change of leadership is reported in the same step, and a
        # change of the others at the next tick.
        self._leadership: tuple[object, ...] = ()
        self._watched: tuple[object, ...] = ()
        # The reachable robots at the last report; None if it had no quorum.
        self._alive_with_quorum: tuple[str, ...] | None = None
        self._due_ns = 0
        self.period_ns = core.config.status_period_ns

    @property
    def due_ns(self) -> int:
        """Return the latest time for the next report."""
        flow_ns = self._flow.due_ns
        return self._due_ns if flow_ns is None else min(self._due_ns, flow_ns)

    def on_beat(self, next_beat_ns: int) -> None:
        """Report in this step, if the status is due before the next beat."""
        if self._due_ns < next_beat_ns:
            self._due_ns = 0

    def is_current_with_quorum(self, now_ns: int) -> bool:
        """Return whether the last status had a quorum, and the leadership and peers still hold."""
        raft = self._core.raft
        return (
            self._leadership == (raft.role, raft.leader, raft.term)
            and self._alive_with_quorum == self._core.members.alive(now_ns)
            and raft.has_quorum
        )

    def report(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Append notices and a status if something changed or the period has elapsed."""
        raft = self._core.raft
        leadership = (raft.role, raft.leader, raft.term)
        if leadership == self._leadership and not ticked:
            return
        if self._core.sender.budgeted or self._pace.has_waited:
            self._report_flow(now_ns, outputs)

        members = self._core.members
        alive = members.alive(now_ns)
        handover = self._handover_watch.is_in_progress(alive, members.left, now_ns)
        watched = (
            alive,
            raft.has_quorum,
            handover,
            raft.membership,
            raft.lost_log_token,
            raft.excluded_by,
            self._core.log_members.halt_reason,
            self._swim.change_count,
        )
        has_changed = leadership != self._leadership or watched != self._watched
        if not has_changed and now_ns < self._due_ns:
            return
        self._leadership = leadership
        self._watched = watched
        self._alive_with_quorum = alive if raft.has_quorum else None
        self._due_ns = now_ns + self.period_ns

        status = raft.status()
        self._raft_notices.report(status, alive, outputs, handover=handover)
        self._drop_notices.report(outputs)
        self._core.coordinator.belief_health.update_status(alive, now_ns, outputs)
        self._report_status(status, alive, now_ns, outputs, handover=handover)

    def _report_flow(self, now_ns: int, outputs: list[Output]) -> None:
        """Limit the producers while beliefs wait for the byte budget or the pace."""
        pressures = list(self._core.sender.pressures())
        pressure = max(pressures[TrafficClass.BELIEF], self._pace.take_pressure())
        pressures[TrafficClass.BELIEF] = pressure
        if self._flow.update_rate(now_ns, pressure):
            outputs.append(FlowNotification(self._flow.rate_hz, tuple(pressures)))

    def _report_status(
        self,
        status: RaftStatus,
        alive: tuple[str, ...],
        now_ns: int,
        outputs: list[Output],
        *,
        handover: bool,
    ) -> None:
        core = self._core
        admission = self._admission.check_membership(status, alive, now_ns, outputs)
        radio = self._links.status(alive, now_ns, outputs)
        known = {member.robot: member for member in self._swim.members}
        membership = status.membership
        if status.outside and not status.last_index:
            # The initial membership comes only from the file, which is wrong here.
            membership = Membership(())
        peers = tuple(
            self._peer_status(robot, alive, status, known.get(robot), now_ns)
            for robot in sorted({*known, *core.config.robots, *membership.robots})
            if robot != core.config.robot
        )
        fields = self._feature_fields(status, now_ns, handover=handover)
        limited = self._drop_notices.report_limited_senders(outputs)
        robot_status = RobotStatus(
            swarm=core.config.swarm,
            robot=core.config.robot,
            incarnation=core.boot.incarnation,
            role=status.role,
            leader=status.leader,
            term=status.term,
            commit_index=status.commit_index,
            applied_index=core.state.index,
            last_index=status.last_index,
            applied_digest=core.state.digest,
            voters=membership.voters,
            learners=membership.learners,
            changing_membership=status.membership.joint,
            first_index=status.first_index,
            lost=bool(status.lost),
            quorum_size=status.quorum_size,
            has_quorum=status.has_quorum,
            alive=alive,
            peers=peers,
            frames=self._counters.copy(),
            evidence_dropped=self._dropped_counts(),
            traffic=core.sender.traffic(),
            bytes_per_second=core.config.bytes_per_second,
            guest=core.log_members.is_guest,
            health=self._swim.health,
            sees=core.coordinator.belief_health.sees,
            sight_problems=core.coordinator.belief_health.problems,
            format=core.state.format,
            admission=admission,
            radio=radio,
            limited=limited,
            handover=handover,
            **fields,
        )
        outputs.append(StatusReport(robot_status))

    def _feature_fields(self, status: RaftStatus, now_ns: int, *, handover: bool) -> dict[str, Any]:
        """Return the features' fields of `RobotStatus`, with all findings."""
        fields = dict(self._features.idle_status)
        members = self._core.members
        findings = [
            *members.pauses.findings(now_ns),
            *disk_wait_findings(members.disk_waiters()),
            *self._links.findings(now_ns),
        ]
        for feature in self._features.all:
            fields.update(feature.status())
            findings += fields.pop('findings', ())
        # Without a quorum the replicated state may be stale, and contradict the other robots.
        is_current = status.has_quorum or handover
        for finding in self._findings.current(now_ns):
            if is_current or not finding.shared:
                findings.append(finding)
        return fields | {'findings': tuple(findings)}

    def _dropped_counts(self) -> dict[str, int]:
        """Return the number of dropped inputs by reason."""
        counts = dict(self._core.coordinator.dropped)
        for feature in self._features.all:
            counts.update(feature.dropped())
        for reason, count in self._swim.dropped.items():
            counts[f'MEMBERSHIP_{reason}'] = count
        return counts

    def _peer_status(
        self,
        robot: str,
        alive: tuple[str, ...],
        status: RaftStatus,
        known: MemberView | None,
        now_ns: int,
    ) -> Peer:
        silence_ns, incarnation = self._core.members.silence(robot, now_ns)
        if known is not None:
            # Peers may know a later boot than this robot has seen.
            incarnation = max(incarnation, known.incarnation)
        return Peer(
            robot=robot,
            alive=robot in alive,
            silence_ns=silence_ns,
            incarnation=incarnation,
            match_index=status.match.get(robot, 0),
            state=None if known is None else known.state,
            guest=robot not in self._core.log_members.robots,
        )
