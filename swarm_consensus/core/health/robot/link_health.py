"""The status of a robot's links, and warnings about robots that are alive but make no progress."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import RADIO_CONGESTED
from swarm_consensus.core.health.impairment import Impairment
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Notice, Output, PeerLink, RadioStatus
from swarm_consensus.core.radio.link_meter import LOSSY, outage_ns

# Minimum duration of a reported congestion.
CONGESTION_REPORT_NS = 20 * SECOND


class LinkHealth:
    """Monitors the links on which this robot expects regular traffic."""

    def __init__(self, core: Core) -> None:
        self._config = core.config
        self._raft = core.raft
        self._state = core.state
        self._sender = core.sender
        # Minimum duration of a reported problem, and the age at which a measurement is stale.
        self._patience_ns = outage_ns(core.config.peer_timeout_ns)
        self._impairment = Impairment(self._patience_ns)
        self._since_ns: dict[str, int] = {}
        # (applied index, since when) for each lagging robot, including this one.
        self._behind: dict[str, tuple[int, int]] = {}
        self._warned: set[str] = set()

    def status(self, alive: Collection[str], now_ns: int, outputs: list[Output]) -> RadioStatus:
        """Return the status and log any new problems."""
        own = self._config.robot
        radio = self._sender.radio
        regular = {*self._sender.overlay.ring, self._raft.leader, *self._raft.tracker.names}
        regular = regular.intersection(alive) - {own}
        self._since_ns = {robot: self._since_ns.get(robot, now_ns) for robot in regular}
        self._behind = {r: each for r, each in self._behind.items() if r in regular or r == own}
        links = tuple(self._link_statistics(robot, now_ns) for robot in sorted(regular))
        reports = [self._sender.links.meter(robot).last for robot in regular]
        newest = max((report.applied for report in reports if report is not None), default=0)
        problem = self._stall_warning(own, self._state.index, newest - self._state.index, now_ns)
        problems = {link.robot: link.problem for link in links} | {own: problem}
        for robot, text in problems.items():
            if text and robot not in self._warned:
                outputs.append(Notice(f'{robot} {text}', warning=True))
        self._warned = {robot for robot, text in problems.items() if text}
        return RadioStatus(
            sent_packets=radio.sent_packets,
            sent_bytes=radio.sent_bytes,
            bytes_per_second=self._config.radio_bytes_per_second,
            links=links,
            problem=problem,
        )

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Report a channel that is too full for the fast repair of its losses."""
        links = self._sender.links
        meters = [links.meter(robot) for robot in self._since_ns]
        symptoms_ns = [meter.lost_ns for meter in meters if meter.lost_ns and meter.loss >= LOSSY]
        if self._sender.channel.queue.is_overloaded(now_ns):
            symptoms_ns.append(now_ns)
        self._impairment.update(symptoms_ns, now_ns)
        # A path that is always slow suspends repair for good, which is harmless without loss.
        suspended_ns = links.repair.suspended_ns(now_ns)
        if min(self._impairment.duration_ns, suspended_ns) >= CONGESTION_REPORT_NS:
            yield RADIO_CONGESTED.finding(
                'the radio is too slow or too full for the fast repair of lost packets',
                'if only this robot reports it, check its signal, Wi-Fi power saving and CPU load; '
                'otherwise lower the rate of beliefs and other traffic',
            )

    def _link_statistics(self, robot: str, now_ns: int) -> PeerLink:
        meter = self._sender.links.meter(robot)
        oldest_ns = now_ns - self._patience_ns
        answers = meter.echoed_ns > max(0, oldest_ns)
        # Neighbours may be out of each other's range, but the log needs a link to the leader.
        needed = self._raft.leader in (robot, self._config.robot)
        problem = ''
        if needed and not answers and self._since_ns[robot] < oldest_ns:
            problem = f'does not answer {self._config.robot}'
        if meter.last is None or meter.last_ns < oldest_ns:
            return PeerLink(
                robot=robot,
                loss_in=None,
                loss_out=None,
                round_trip_ns=None,
                lag=None,
                problem=problem,
            )
        stall = self._stall_warning(robot, meter.last.applied, meter.lag, meter.last_ns)
        if answers:
            self._since_ns[robot] = meter.echoed_ns
        return PeerLink(
            robot=robot,
            loss_in=meter.loss_in,
            loss_out=meter.loss_out if answers else None,
            round_trip_ns=meter.round_trip_ns if answers else None,
            lag=meter.lag if robot in self._raft.membership.robots else None,
            problem=stall or problem,
        )

    def _stall_warning(self, robot: str, applied: int, lag: int, now_ns: int) -> str:
        """Return a warning if a lagging log member is stuck at one index, otherwise ''."""
        before = self._behind.pop(robot, None)
        if lag <= 0 or robot not in self._raft.membership.robots:
            return ''
        since_ns = before[1] if before is not None and before[0] == applied else now_ns
        self._behind[robot] = applied, since_ns
        if now_ns - since_ns < self._patience_ns:
            return ''
        return f'makes no progress: its log has stopped at entry {applied}, {lag} behind'
