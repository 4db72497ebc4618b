"""Aggregates the reports published by one swarm's robots and produces snapshots on demand."""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.belief_health import is_blind
from swarm_consensus.core.decide.values.types import Decision
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.values.events import Peer, RadioStatus, RobotStatus
from swarm_consensus.features.event_log.protocol.evidence import MeasuredNumber
from swarm_consensus.views.answers import AnswerRead
from swarm_consensus.views.decision_log import DecisionLog
from swarm_consensus.views.detectors import DetectorRow
from swarm_consensus.views.findings import alarm_lines, swarm_findings
from swarm_consensus.views.links import (
    heard_peers,
    link_rows,
    links,
    parts,
    progress_problems,
    quiet_peers,
)
from swarm_consensus.views.subjects import LiveMessage, SubjectViews
from swarm_consensus.views.traffic import Rates
from swarm_consensus.views.values import ObjectLine, RobotRow, SubjectView, SwarmView, WorkView
from swarm_consensus.views.zones.cameras import ReportedView

# The messages that a latched topic has kept arrive within this time.
LATCHED_NS = SECOND // 2


@dataclass(slots=True)
class _Robot:
    status: RobotStatus
    told_ns: int
    first_told_ns: int
    rates: Rates = field(default_factory=Rates)
    findings: tuple[Finding, ...] | None = None
    findings_ns: int = 0
    # The robot's clock minus the observer's, or less.
    clock_offset_ns: int = 0


class Picture:
    """
    The aggregated state of one swarm. Times are nanoseconds on the caller's monotonic clock.

    :param stale_ns: status age above which a robot counts as not heard; must exceed its
        status_period.
    :param deaf_ns: silence after which a robot counts as not hearing a peer; must exceed several
        presence_periods.
    :param belief_age_max_ns: age above which a belief is still shown but no longer counted.
    """

    def __init__(
        self,
        stale_ns: int = 3 * SECOND,
        deaf_ns: int = 2 * SECOND,
        belief_age_max_ns: int = 5 * SECOND,
    ) -> None:
        self._stale_ns = stale_ns
        self._deaf_ns = deaf_ns
        self._belief_age_max_ns = belief_age_max_ns
        self._robots: dict[str, _Robot] = {}
        self.clear()

    def clear(self) -> None:
        """Discard all state, in order to watch another swarm."""
        self._robots.clear()
        self._subjects = SubjectViews(self._belief_age_max_ns)
        self._log = DecisionLog()
        self._work = WorkView()
        self._objects: tuple[ObjectLine, ...] = ()
        self._odd_beliefs = 0

    # -- inputs ------------------------------------------------------------------------------------

    def tell_status(self, status: RobotStatus, now_ns: int, stamp_ns: int | None = None) -> None:
        """
        Add a status; one from an earlier boot is ignored.

        :param stamp_ns: creation time on the robot's clock; None means now. Rates use this time,
            because a latched status is already old when it arrives.
        """
        stamp_ns = now_ns if stamp_ns is None else stamp_ns
        robot = self._robots.get(status.robot)
        if robot is None or status.incarnation > robot.status.incarnation:
            if robot is not None:
                self._subjects.rebooted(status.robot)
            robot = self._robots[status.robot] = _Robot(status, now_ns, now_ns)
        elif status.incarnation < robot.status.incarnation:
            return
        robot.status, robot.told_ns = replace(status, radio=robot.status.radio), now_ns
        robot.clock_offset_ns = stamp_ns - now_ns
        robot.rates.tell(status, stamp_ns)
        self._subjects.mark(status.robot)
        if status.radio is not None:
            self.tell_radio(status.robot, status.incarnation, status.radio, stamp_ns)

    def tell_radio(self, name: str, incarnation: int, radio: RadioStatus, stamp_ns: int) -> bool:
        """Add a radio status; return False if the newest status is from another boot."""
        robot = self._robots.get(name)
        if robot is None or robot.status.incarnation != incarnation:
            return False
        robot.status = replace(robot.status, radio=radio)
        robot.rates.tell_radio(radio, stamp_ns)
        return True

    def tell_findings(self, name: str, findings: tuple[Finding, ...], now_ns: int) -> None:
        """Add the findings from the diagnostics of a robot whose status is known."""
        if (robot := self._robots.get(name)) is not None:
            robot.findings, robot.findings_ns = findings, now_ns

    def tell_correlations(self, name: str, correlations: Mapping[str, float]) -> None:
        """Store the `correlation` of each policy of a robot whose status is known."""
        if name in self._robots:
            self._subjects.correlations[name] = correlations

    def tell_fusions(self, name: str, fusions: Mapping[str, str]) -> None:
        """Store the fusion rule of each policy of a robot whose status is known."""
        if name in self._robots:
            self._subjects.fusions[name] = fusions

    def tell_decision(
        self, robot: str, decision: Decision, time_ns: int, live: LiveMessage | None = None
    ) -> None:
        """
        Add a decision.

        :param time_ns: when the robot learned of it, in ns on its own clock; 0 for a decision
            from its snapshot, which is in force but is no event.
        :param live: None if the message may be old; see `live_message`.
        """
        if time_ns:
            self._log.tell(robot, decision, time_ns)
        if decision.status.answered or decision.expired:
            self._subjects.tell_answer(robot, decision, live)

    def live_message(self, name: str, stamp_ns: int, now_ns: int) -> LiveMessage | None:
        """Return the times of a robot's message, or None if they are not known well enough."""
        robot = self._robots.get(name)
        if robot is None or now_ns - robot.told_ns > self._stale_ns:
            return None
        # The first status may be latched and old, and so give a wrong difference of the clocks.
        if robot.told_ns - robot.first_told_ns < LATCHED_NS:
            return None
        published_ns = min(now_ns, stamp_ns - robot.clock_offset_ns)
        return (
            LiveMessage(published_ns, now_ns) if now_ns - published_ns <= self._stale_ns else None
        )

    def tell_listed_answer(self, robot: str, decision: Decision) -> None:
        """Add an answer that a robot has in force, but may not have published lately."""
        if decision.status.answered or decision.expired:
            self._subjects.tell_listed_answer(robot, decision)

    def record_answers(self, now_ns: int) -> None:
        """Extend the time lines of the answers; call this about twice a second."""
        heard = self._heard(now_ns)
        with_quorum = {name for name, status in heard.items() if status.has_quorum}
        self._subjects.record_answers(heard.keys(), with_quorum, now_ns)

    def begin_reads(self, now_ns: int, count_max: int) -> list[AnswerRead]:
        """Return the answers that the caller should read now, and pass to `end_read`."""
        return self._subjects.begin_reads(self._heard(now_ns), now_ns, count_max)

    def end_read(self, read: AnswerRead, found: Decision | None, applied_index: int) -> None:
        """Add the result of a read; `found` is None if the robot has no decision."""
        self._subjects.end_read(read, found, applied_index)

    def tell_belief(
        self,
        robot: str,
        subject: str,
        labels: Sequence[str],
        labels_hash: int,
        log_likelihood: Sequence[float],
        now_ns: int,
    ) -> None:
        """Add a robot's belief; invalid beliefs are only counted."""
        if not self._subjects.tell_belief(
            robot, subject, labels, labels_hash, log_likelihood, now_ns
        ):
            self._odd_beliefs += 1

    def tell_measurement(
        self, robot: str, subject: str, numbers: tuple[MeasuredNumber, ...], now_ns: int
    ) -> None:
        """Add a robot's measurement; an invalid one has no numbers, and is only counted."""
        if numbers:
            self._subjects.tell_measurement(robot, subject, numbers, now_ns)
        else:
            self._odd_beliefs += 1

    def tell_zone_view(self, name: str, view: ReportedView, now_ns: int) -> None:
        """Add a view of a robot whose status is known; an invalid one is only counted."""
        if not view.is_valid():
            self._odd_beliefs += 1
        elif (robot := self._robots.get(name)) is not None:
            # A slow model delivers views that the robot already rejects as too old.
            born_ns = min(now_ns, view.stamp_ns - robot.clock_offset_ns)
            self._subjects.tell_zone_view(name, view, born_ns, now_ns)

    def tell_work(self, work: WorkView) -> None:
        """Store the tasks and missions reported by a robot."""
        self._work = work

    def tell_objects(self, objects: tuple[ObjectLine, ...]) -> None:
        """Store the object map reported by a robot."""
        self._objects = objects

    # -- snapshots ---------------------------------------------------------------------------------

    def look(
        self,
        now_ns: int,
        other_swarms: Sequence[str] = (),
        detectors: Sequence[DetectorRow] = (),
        of_nodes: Mapping[str, Sequence[Finding]] | None = None,
    ) -> SwarmView:
        """
        Return a snapshot of the swarm.

        :param of_nodes: the findings of each robot's nodes; see `RobotReports.findings`.
        """
        heard = self._heard(now_ns)
        reported = self._fresh_findings(now_ns)
        subjects = self._subjects.look(heard.keys(), now_ns)
        rows = self._rows(heard, subjects, diagnosed=reported.keys(), now_ns=now_ns)
        # A robot that has left is neither partitioned nor down.
        there = [row.robot for row in rows if row.heard or row.state != 'left']
        hears = {name: heard_peers(status, self._deaf_ns) for name, status in heard.items()}
        quiet = {name: quiet_peers(status) for name, status in heard.items()}
        together, out_of_reach = parts(there, hears, quiet)
        findings = swarm_findings(heard, reported, of_nodes or {}, detectors)
        odd = [f'{self._odd_beliefs} beliefs were invalid'] if self._odd_beliefs else []
        newest = _newest(self._best_statuses(heard))
        return SwarmView(
            swarm='' if newest is None else newest.swarm,
            leader='' if newest is None else newest.leader,
            term=0 if newest is None else newest.term,
            has_quorum=any(status.has_quorum for status in heard.values()),
            quorum_size=0 if newest is None else newest.quorum_size,
            robots=rows,
            links=links(there, hears, quiet),
            parts=together,
            out_of_reach=out_of_reach,
            subjects=subjects,
            decisions=self._log.look(),
            work=self._work,
            alarms=(*alarm_lines(findings), *odd),
            findings=findings,
            other_swarms=tuple(other_swarms),
            objects=self._objects,
            link_rows=link_rows(heard, hears),
            detectors=tuple(detectors),
        )

    def _heard(self, now_ns: int) -> dict[str, RobotStatus]:
        return {
            name: robot.status
            for name, robot in self._robots.items()
            if now_ns - robot.told_ns <= self._stale_ns
        }

    def _best_statuses(self, heard: Mapping[str, RobotStatus]) -> list[RobotStatus]:
        """Return the fresh statuses; without any, the old ones still name members and leader."""
        return list(heard.values()) or [robot.status for robot in self._robots.values()]

    def _fresh_findings(self, now_ns: int) -> dict[str, tuple[Finding, ...]]:
        return {
            name: robot.findings
            for name, robot in self._robots.items()
            if robot.findings is not None and now_ns - robot.findings_ns <= self._stale_ns
        }

    def _rows(
        self,
        heard: Mapping[str, RobotStatus],
        subjects: Iterable[SubjectView],
        *,
        diagnosed: Container[str],
        now_ns: int,
    ) -> tuple[RobotRow, ...]:
        """Return a row for each robot that has reported, or that a status names as a peer."""
        peers = {peer.robot for status in self._best_statuses(heard) for peer in status.peers}
        apart = _subjects_apart(subjects)
        problems = progress_problems(heard)
        peer_reports = _peer_reports(heard.values())
        return tuple(
            replace(
                self._row(name, heard, peer_reports.get(name, ()), now_ns),
                apart=tuple(apart.get(name, ())),
                problem=problems.get(name, ''),
                diagnosed=name in diagnosed,
            )
            for name in sorted({*self._robots, *peers})
        )

    def _row(
        self, name: str, heard: Mapping[str, RobotStatus], said: Sequence[Peer], now_ns: int
    ) -> RobotRow:
        """Return the row of a robot; `said` has the fresh reports of its peers about it."""
        robot = self._robots.get(name)
        states = [peer.state for peer in said if peer.state is not None]
        here = name in heard
        if here:
            doubted = any(not peer.alive for peer in said)
            state = 'suspect' if doubted else 'alive'
        else:
            # The later state takes precedence (SWIM, 4.2).
            state = max(states).name.lower() if states else 'unknown'
        part = ''
        for status in heard.values():
            if name in status.voters:
                part = 'voter'
            elif name in status.learners:
                part = part or 'learner'
        guest = any(peer.guest for peer in said) or (robot is not None and robot.status.guest)
        if not part and guest:
            part = 'guest'
        if robot is None:
            return RobotRow(
                name, False, -1.0, state, '', part, '', 0, 0, 0, False, 0, (), 0, False, 0
            )
        status = robot.status
        frames = status.frames
        return RobotRow(
            robot=name,
            heard=here,
            age_s=(now_ns - robot.told_ns) / SECOND,
            state=state,
            role=status.role.name.lower(),
            part=part,
            leader=status.leader,
            term=status.term,
            commit_index=status.commit_index,
            applied_index=status.applied_index,
            has_quorum=status.has_quorum,
            bytes_per_second=status.bytes_per_second,
            classes=robot.rates.uses(status.traffic),
            refused_frames=(
                frames.malformed
                + frames.oversize
                + frames.replayed
                + frames.impostor
                + frames.forged
                + frames.stranger
            ),  # fmt: skip
            lost=status.lost,
            health=status.health,
            incarnation=status.incarnation,
            sees=status.sees,
            blind=is_blind(status.sees),
            admission=status.admission,
            sends=robot.rates.sends(status),
        )


def _newest(statuses: Iterable[RobotStatus]) -> RobotStatus | None:
    """Return the status that knows most about the current leader."""
    return max(
        statuses,
        key=lambda status: (status.term, bool(status.leader), status.has_quorum),
        default=None,
    )


def _subjects_apart(subjects: Iterable[SubjectView]) -> dict[str, list[str]]:
    """Return for each robot the subjects on which its belief is apart from the others."""
    apart: dict[str, list[str]] = {}
    for subject in subjects:
        for belief in subject.beliefs:
            if belief.apart:
                apart.setdefault(belief.robot, []).append(subject.subject)
    return apart


def _peer_reports(statuses: Iterable[RobotStatus]) -> dict[str, list[Peer]]:
    """Return for each robot the reports of the peers that know its state."""
    reports: dict[str, list[Peer]] = {}
    for status in statuses:
        for peer in status.peers:
            if peer.state is not None:
                reports.setdefault(peer.robot, []).append(peer)
    return reports
