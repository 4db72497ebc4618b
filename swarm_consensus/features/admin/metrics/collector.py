"""
The metrics of one robot (docs/monitoring.md).

The loop only counts decisions and times disk writes. All other values are read from the last status
during a scrape, and are left out once it has expired. No label holds a subject, a key or a text.
"""

from __future__ import annotations

from collections import Counter as Tally
from collections.abc import Iterable, Iterator, Mapping
import threading
from typing import TypeVar

from prometheus_client import (
    CollectorRegistry,
    Counter,
    Histogram,
    ProcessCollector,
    generate_latest,
)
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from swarm_consensus.core.base.commit import commit
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.log.state.storage_format import STORAGE_FORMAT
from swarm_consensus.core.loop.values.events import RadioStatus, RobotStatus
from swarm_consensus.core.members.protocol.messages import MemberState
from swarm_consensus.core.settings.version import package_version
from swarm_consensus.features.admin.metrics.vitals import StatusSample, Vitals

Labels = TypeVar('Labels', bound=tuple[str, ...])

PREFIX = 'swarm_consensus_'
_BUCKETS_S = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
# The fields of `FrameCounters` that count refused frames.
_REFUSALS = ('foreign', 'stranger', 'oversize', 'malformed', 'replayed', 'impostor', 'forged')


class RobotMetrics:
    """
    Counts the events of a robot, and renders all its metrics.

    :param labels: added to every sample.
    """

    def __init__(self, vitals: Vitals, labels: Mapping[str, str]) -> None:
        self._vitals = vitals
        self._labels = labels
        self._build = (package_version(), commit(), str(STORAGE_FORMAT))
        self._stops = 0
        self._activity: dict[tuple[str], int] = {}
        self._may_be_off: dict[tuple[str], int] = {}
        # When the current wait for right of way began, and the time of the last held path.
        self._wait: tuple[float | None, float] | None = None
        self._rendering = threading.Lock()
        self._counted = CollectorRegistry()
        ProcessCollector(registry=self._counted)
        decisions = Counter(
            f'{PREFIX}decisions_total',
            'Decisions that this robot has published.',
            ('level', 'status'),
            registry=self._counted,
        )
        expiries = Counter(
            f'{PREFIX}decision_expiries_total',
            'Decisions that have expired on this robot.',
            ('level',),
            registry=self._counted,
        )
        latency = Histogram(
            f'{PREFIX}decision_latency_seconds',
            'Time from the first evidence or proposal to an answer.',
            ('level',),
            buckets=(*_BUCKETS_S, 30.0),
            registry=self._counted,
        )
        self._writes = Histogram(
            f'{PREFIX}disk_write_duration_seconds',
            'Time of a write to the log or the records, with its sync.',
            buckets=_BUCKETS_S,
            registry=self._counted,
        )
        self._waits = Histogram(
            f'{PREFIX}route_wait_duration_seconds',
            'Time of each finished wait for right of way.',
            buckets=(1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 120.0, 300.0),
            registry=self._counted,
        )
        # Every series starts at 0, or rate() would miss its first event.
        self._decisions = {
            (level, status): decisions.labels(level.name.lower(), status.name.lower())
            for level in Level
            for status in Status
        }
        self._latency = {level: latency.labels(level.name.lower()) for level in Level}
        self._expiries = {level: expiries.labels(level.name.lower()) for level in Level}

    def expired(self, level: Level) -> None:
        """Count an expiry."""
        self._expiries[level].inc()

    def decided(self, level: Level, status: Status, latency_s: float) -> None:
        """Count a decision; a latency of 0 is unknown."""
        self._decisions[level, status].inc()
        if status.answered and latency_s > 0.0:
            self._latency[level].observe(latency_s)

    def set_stops(self, count: int) -> None:
        """Store the number of stops that hold."""
        self._stops = count

    def set_activity(self, activity: str, may_be_off: Iterable[str]) -> None:
        """Store what the robot does, and which robots are parked out of service."""
        self._activity = {(activity,): 1}
        self._may_be_off = {(robot,): 1 for robot in may_be_off}

    def set_waiting(self, waiting: bool | None, now_s: float) -> None:
        """Store whether the robot waits for right of way; None if that is no longer reported."""
        since_s, last_s = self._wait or (None, now_s)
        if since_s is not None and not waiting:
            self._waits.observe((last_s if waiting is None else now_s) - since_s)
        began_s = now_s if since_s is None else since_s
        self._wait = None if waiting is None else (began_s if waiting else None, now_s)

    def written(self, duration_s: float) -> None:
        """Count a disk write."""
        self._writes.observe(duration_s)

    def render(self) -> str:
        """Return all metrics in Prometheus' text format."""
        # One scrape at a time competes with the loop for the interpreter.
        with self._rendering:
            return generate_latest(self).decode()

    def collect(self) -> Iterator[Metric]:
        """Yield all metrics."""
        for metric in (*self._of_node(), *self._counted.collect()):
            metric.samples = [
                sample._replace(labels={**self._labels, **sample.labels})
                for sample in metric.samples
                if not sample.name.endswith('_created')
            ]
            yield metric

    def _of_node(self) -> Iterator[Metric]:
        vitals = self._vitals
        yield _gauges(
            'build_info', 'Always 1.', ('version', 'revision', 'newest_format'), {self._build: 1}
        )
        yield _gauge('active', 'Whether the lifecycle node is active.', vitals.active)
        yield _gauge('live', 'Whether the liveness check /livez passes.', not vitals.stuck())
        yield _gauge('healthy', 'Whether the health check /healthz passes.', not vitals.unhealthy())
        yield _counter(
            'leader_changes_total',
            'Leader elections that this robot has seen.',
            vitals.leader_changes,
        )
        yield _counter(
            'quorum_losses_total', 'Losses of quorum, except handovers.', vitals.quorum_losses
        )
        if (age_s := vitals.age_s) is not None:
            yield _gauge('status_age_seconds', 'Time since the last status of the loop.', age_s)
        if (sample := vitals.fresh()) is not None:
            yield _gauge('stops', 'Fleet stops that are active on this robot.', self._stops)
            yield _gauges('activity', '1 for what the robot does.', ('activity',), self._activity)
            yield _gauges(
                'peer_out_of_service',
                '1 for a robot that may be switched off.',
                ('peer',),
                self._may_be_off,
            )
            if (wait := self._wait) is not None:
                waited_s = 0.0 if wait[0] is None else wait[1] - wait[0]
                yield _gauge('route_waiting_seconds', 'Current wait for right of way.', waited_s)
            yield from _of_sample(sample)


def _of_sample(sample: StatusSample) -> Iterator[Metric]:
    status = sample.status
    findings = Tally((each.code, each.severity.value) for each in sample.findings)
    yield _gauges('findings', 'Problems that this robot reports.', ('code', 'severity'), findings)
    yield _gauge('format', 'Storage format of the log.', status.format)
    yield _gauge('peers', 'Other robots that this robot knows.', len(status.peers))
    yield _gauge('peers_alive', 'Other robots alive.', sum(each.alive for each in status.peers))
    # Guests come and go without limit, so they get no label.
    named = [each for each in status.peers if not each.guest]
    left = {(each.robot,): 1 for each in named if each.state is MemberState.LEFT}
    yield _gauges('peer_left', '1 for a robot that has shut down cleanly.', ('peer',), left)
    if not status.guest:
        yield from _of_log(status)
    yield from _of_traffic(status)
    if status.radio is not None:
        yield from _of_radio(status.radio, {each.robot for each in named})


def _of_log(status: RobotStatus) -> Iterator[Metric]:
    voters_alive = len(set(status.voters) & set(status.alive))
    yield _gauge('has_quorum', 'Whether this robot reaches a quorum.', status.has_quorum)
    yield _gauge('has_leader', 'Whether this robot knows a leader.', bool(status.leader))
    yield _gauge('is_leader', 'Whether this robot leads.', status.leader == status.robot)
    yield _gauge('is_voter', 'Whether this robot votes.', status.robot in status.voters)
    yield _gauge('voters', 'Robots that vote.', len(status.voters))
    yield _gauge('voters_alive', 'Voters alive.', voters_alive)
    yield _gauge('quorum_size', 'Voters needed to commit.', status.quorum_size)
    yield _gauge('term', 'Current Raft term.', status.term)
    yield _gauge('last_index', 'Last entry in the log of this robot.', status.last_index)
    yield _gauge('commit_index', 'Last entry known to be committed.', status.commit_index)
    yield _gauge('applied_index', 'Last entry that is applied.', status.applied_index)


def _of_traffic(status: RobotStatus) -> Iterator[Metric]:
    frames = status.frames
    yield _counter('frames_sent_total', 'Frames sent.', frames.sent)
    yield _counter('frames_received_total', 'Frames received.', frames.received)
    yield _counter('received_bytes_total', 'Size of the frames received.', frames.received_bytes)
    refused = {name: getattr(frames, name) for name in _REFUSALS}
    yield _counters('frames_refused_total', 'Received frames that were refused.', 'reason', refused)
    classes = {each.traffic_class.name.lower(): each for each in status.traffic}
    sent = {name: each.bytes for name, each in classes.items()}
    yield _counters('sent_bytes_total', 'Size of the frames sent.', 'class', sent)
    dropped = {name: each.dropped for name, each in classes.items()}
    yield _counters('messages_dropped_total', 'Messages dropped before sending.', 'class', dropped)
    pressure = {(name,): each.pressure for name, each in classes.items()}
    yield _gauges('budget_pressure_ratio', '1 if the budget is too small.', ('class',), pressure)


def _of_radio(radio: RadioStatus, named: set[str]) -> Iterator[Metric]:
    yield _counter(
        'radio_sent_packets_total', 'IP packets sent, with every copy.', radio.sent_packets
    )
    yield _counter('radio_sent_bytes_total', 'Size of the IP packets sent.', radio.sent_bytes)
    links = [each for each in radio.links if each.robot in named]
    loss = {(each.robot, 'in'): each.loss_in for each in links}
    loss |= {(each.robot, 'out'): each.loss_out for each in links}
    yield _gauges('link_loss_ratio', 'Share of datagrams lost.', ('peer', 'direction'), loss)
    trips = {(x.robot,): None if x.round_trip_ns is None else x.round_trip_ns * 1e-9 for x in links}
    yield _gauges('link_round_trip_seconds', 'Round trip time to a peer.', ('peer',), trips)


def _gauge(name: str, text: str, value: float) -> Metric:
    return GaugeMetricFamily(PREFIX + name, text, value)


def _counter(name: str, text: str, value: float) -> Metric:
    return CounterMetricFamily(PREFIX + name, text, value)


def _gauges(
    name: str, text: str, labels: Iterable[str], values: Mapping[Labels, float | None]
) -> Metric:
    """Return a gauge with labels; an unknown value has no sample."""
    metric = GaugeMetricFamily(PREFIX + name, text, labels=tuple(labels))
    for key, value in values.items():
        if value is not None:
            metric.add_metric(key, value)
    return metric


def _counters(name: str, text: str, label: str, values: Mapping[str, float]) -> Metric:
    metric = CounterMetricFamily(PREFIX + name, text, labels=(label,))
    for key, value in values.items():
        metric.add_metric((key,), value)
    return metric
