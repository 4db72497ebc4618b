"""The subjects of a swarm, with each robot's belief and current decision."""

from __future__ import annotations

from collections import Counter, OrderedDict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
import math

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.robot_cameras import CAMERA_MARK
from swarm_consensus.core.decide.fusion.contradiction import is_rejected
from swarm_consensus.core.decide.fusion.rules import LOG_RATIO_MIN, Floats, fuse, normalise
from swarm_consensus.core.decide.policy.settings import serving
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Decision
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS, seen_log_likelihood
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.features.event_log.protocol.evidence import MeasuredNumber
from swarm_consensus.views.answers import AnswerRead, SubjectAnswers
from swarm_consensus.views.evidence.doubts import answer_doubt
from swarm_consensus.views.numbers import LastMeasurement, are_at_one, measurement_rows
from swarm_consensus.views.timelines import SpanRecorder, SpanState
from swarm_consensus.views.values import BeliefRow, SubjectView
from swarm_consensus.views.zones.cameras import NOT_IN_VIEW, ReportedView, ZoneCameras

# Display limits; the most recently reported subjects are kept.
SUBJECTS_MAX = 200
LABELS_MAX = 1_000
# The time lines of one subject; any node can name further cameras.
LINES_MAX = 256


@value
class LiveMessage:
    """The times of a message that has not waited in a latched topic, on the observer's clock."""

    published_ns: int
    received_ns: int


@dataclass(slots=True)
class _Belief:
    labels_hash: int
    log_likelihood: tuple[float, ...]
    told_ns: int


@dataclass(slots=True)
class _Told:
    beliefs: dict[str, _Belief] = field(default_factory=dict)
    measurements: dict[str, LastMeasurement] = field(default_factory=dict)
    answers: SubjectAnswers = field(default_factory=SubjectAnswers)
    cameras: ZoneCameras | None = None
    # The time lines by robot name; the key '' is that of the swarm's answer.
    lines: dict[str, SpanRecorder] = field(default_factory=dict)


class SubjectViews:
    """
    The collected beliefs and decisions of all robots.

    :param belief_age_max_ns: age above which a belief is still shown but no longer counted.
    :ivar correlations: by robot, the `correlation` of each of its policies.
    :ivar fusions: likewise their fusion rules, if one of them is `any`.
    """

    def __init__(self, belief_age_max_ns: int) -> None:
        self._belief_age_max_ns = belief_age_max_ns
        self.correlations: dict[str, Mapping[str, float]] = {}
        self.fusions: dict[str, Mapping[str, str]] = {}
        self._told: OrderedDict[str, _Told] = OrderedDict()
        self._labels: OrderedDict[int, tuple[str, ...]] = OrderedDict()
        # The robots that were heard, and those that had a quorum, at the last `record_answers`.
        self._heard: Collection[str] = ()
        self._with_quorum: Collection[str] = ()

    def _of(self, subject: str) -> _Told:
        told = self._told.get(subject)
        if told is None:
            told = self._told[subject] = _Told()
            if len(self._told) > SUBJECTS_MAX:
                self._told.popitem(last=False)
        self._told.move_to_end(subject)
        return told

    def tell_belief(
        self,
        robot: str,
        subject: str,
        labels: Sequence[str],
        told_hash: int,
        log_likelihood: Sequence[float],
        now_ns: int,
    ) -> bool:
        """
        Add a robot's belief.

        :param labels: the labels; if empty, `told_hash` identifies them.
        :returns: whether the belief is valid: one finite number per label.
        """
        if not log_likelihood or not all(math.isfinite(each) for each in log_likelihood):
            return False
        if len(log_likelihood) > LABELS_MAX or (labels and len(labels) != len(log_likelihood)):
            return False
        if labels:
            told_hash = labels_hash(labels)
            self._labels[told_hash] = tuple(labels)
            self._labels.move_to_end(told_hash)
            if len(self._labels) > SUBJECTS_MAX:
                self._labels.popitem(last=False)
        belief = _Belief(told_hash, tuple(log_likelihood), now_ns)
        told = self._of(subject)
        told.beliefs[robot] = belief
        best = belief.log_likelihood.index(max(log_likelihood))
        names = self._labels.get(told_hash, ())
        label = names[best] if best < len(names) else f'#{best}'
        self._record(told, robot, SpanState.KNOWN, label, now_ns)
        return True

    def tell_measurement(
        self, robot: str, subject: str, numbers: tuple[MeasuredNumber, ...], now_ns: int
    ) -> None:
        """Add a robot's valid measurement."""
        told = self._of(subject)
        told.measurements[robot] = LastMeasurement(numbers, now_ns)
        self._record(told, robot, SpanState.KNOWN, '', now_ns)

    def tell_zone_view(self, robot: str, view: ReportedView, born_ns: int, now_ns: int) -> None:
        """Add a camera's valid view of a zone, whose image was taken at `born_ns`."""
        subject, mark, camera = view.subject.partition(CAMERA_MARK)
        told = self._of(subject)
        told.cameras = told.cameras or ZoneCameras()
        told.cameras.add(robot, view, born_ns)
        line = robot + mark + camera
        if any(view.cells):
            absent, present = seen_log_likelihood(view.cells)
            self._record(told, line, SpanState.KNOWN, PRESENCE_LABELS[present > absent], now_ns)
        else:
            self._record(told, line, SpanState.OUTAGE, NOT_IN_VIEW, now_ns)

    def tell_answer(self, robot: str, decision: Decision, live: LiveMessage | None = None) -> None:
        """Add a decision that has an answer, or has expired; `live` is None if it may be old."""
        told = self._of(decision.subject)
        has_changed = told.answers.add(robot, decision, None if live is None else live.published_ns)
        if has_changed and live is not None:
            self._record_answer(told, live.received_ns)

    def tell_listed_answer(self, robot: str, decision: Decision) -> None:
        """Add an answer in force if it is unknown, unless that would evict another subject."""
        told = self._told.get(decision.subject)
        has_room = told is not None or len(self._told) < SUBJECTS_MAX
        is_known = told is not None and bool(told.answers.foremost(()))
        if has_room and not is_known:
            self.tell_answer(robot, decision)

    def record_answers(
        self, heard: Collection[str], with_quorum: Collection[str], now_ns: int
    ) -> None:
        """Extend the time lines of the answers, which become doubtful without any message."""
        self._heard = heard
        self._with_quorum = with_quorum
        for told in self._told.values():
            self._record_answer(told, now_ns)

    def _record_answer(self, told: _Told, now_ns: int) -> None:
        answer = told.answers.shown(self._heard, now_ns)
        if answer is None:
            return
        doubt = answer_doubt(answer, self._heard, self._with_quorum)
        if answer.expired:
            self._record(told, '', SpanState.WITHDRAWN, '', now_ns)
        elif doubt:
            self._record(told, '', SpanState.OUTAGE, doubt, now_ns)
        else:
            state = SpanState.KNOWN if answer.status == 'DECIDED' else SpanState.GUESS
            self._record(told, '', state, '' if answer.numbers else answer.choice, now_ns)

    def _record(self, told: _Told, line: str, state: SpanState, text: str, now_ns: int) -> None:
        if line not in told.lines:
            if line and len(told.lines) >= LINES_MAX:
                return
            told.lines[line] = SpanRecorder(self._belief_age_max_ns)
        told.lines[line].add(state, text, now_ns)

    def begin_reads(self, heard: Collection[str], now_ns: int, count_max: int) -> list[AnswerRead]:
        """Return the reads that are due, the most overdue first."""
        due = []
        for subject, told in self._told.items():
            times_ns = [belief.told_ns for belief in told.beliefs.values()]
            times_ns += [last.received_ns for last in told.measurements.values()]
            times_ns += told.cameras.times_ns() if told.cameras else []
            believed_ns = max(times_ns, default=None)
            due_ns = told.answers.read_due_ns(heard, believed_ns, now_ns)
            if due_ns is not None and due_ns <= now_ns:
                due.append((due_ns, subject))
        chosen = [subject for _, subject in sorted(due)[:count_max]]
        return [self._told[each].answers.begin_read(each, heard, now_ns) for each in chosen]

    def end_read(self, read: AnswerRead, found: Decision | None, applied_index: int) -> None:
        """Add the result of a read, and drop a subject of which nothing is left."""
        subject = read.subject
        told = self._told.get(subject)
        if told is not None:
            told.answers.end_read(read, found, applied_index)
            if not (told.beliefs or told.measurements or told.cameras or told.answers.foremost(())):
                del self._told[subject]

    def mark(self, robot: str) -> None:
        """Record that a robot's answers so far belong to the boot of its latest status."""
        for told in self._told.values():
            told.answers.mark(robot)

    def rebooted(self, robot: str) -> None:
        """
        Drop the answers of a robot's earlier boots; it publishes those still in force again.

        Fused revisions restart with each boot, and a restore or a recovery may lose decisions.
        """
        for told in self._told.values():
            told.answers.rebooted(robot)

    def look(self, heard: Collection[str], now_ns: int) -> tuple[SubjectView, ...]:
        """
        Return the state of all subjects, sorted by name.

        :param heard: robots whose status is fresh.
        """
        return tuple(
            self._look(subject, self._told[subject], heard, now_ns)
            for subject in sorted(self._told)
        )

    def _look(self, subject: str, told: _Told, heard: Collection[str], now_ns: int) -> SubjectView:
        # If robots disagree on the labels, show the most common label list.
        robots = Counter(belief.labels_hash for belief in told.beliefs.values())
        newest = max(
            told.beliefs.values(),
            key=lambda belief: (robots[belief.labels_hash], belief.told_ns),
            default=None,
        )
        labels: tuple[str, ...] = ()
        rows, counted = [], []
        if newest is not None:
            size = len(newest.log_likelihood)
            labels = self._labels.get(
                newest.labels_hash, tuple(f'#{number}' for number in range(size))
            )
            for robot, belief in sorted(told.beliefs.items()):
                # Beliefs over different labels cannot be combined.
                if belief.labels_hash != newest.labels_hash or len(belief.log_likelihood) != size:
                    continue
                values = np.array(belief.log_likelihood)
                values = np.maximum(values - values.max(), LOG_RATIO_MIN)
                probabilities = normalise(values)
                best = int(probabilities.argmax())
                age_ns = now_ns - belief.told_ns
                fresh = age_ns <= self._belief_age_max_ns
                if fresh:
                    counted.append(values)
                rows.append(
                    BeliefRow(
                        robot,
                        tuple(probabilities.tolist()),
                        labels[best],
                        float(probabilities[best]),
                        age_ns / SECOND,
                        fresh,
                    )
                )
        has_own_places = len(labels) == 2 and self._has_own_places(subject, heard)
        common = '' if has_own_places else _common([row.choice for row in rows if row.fresh])
        rows = [replace(row, apart=row.fresh and common not in ('', row.choice)) for row in rows]
        rows += measurement_rows(told.measurements, now_ns, self._belief_age_max_ns)
        together: tuple[float, ...] = ()
        if counted and has_own_places:
            together = tuple(fuse(ANY, np.array(counted), np.ones(len(counted))).tolist())
        elif counted:
            pooled = _together(np.array(counted), self._correlation(subject, heard))
            together = tuple(pooled.tolist())
        answers = told.answers.look(now_ns)
        view = SubjectView(
            subject,
            labels,
            tuple(rows),
            together,
            tuple(answers.values()),
            answers.get(told.answers.foremost(heard)),
            are_at_one(answers[robot] for robot in answers if robot in heard),
            timelines=tuple(told.lines[line].look(line, now_ns) for line in sorted(told.lines)),
        )
        if told.cameras is None:
            return view
        zone, sightings = told.cameras.look(heard, now_ns)
        return replace(view, labels=PRESENCE_LABELS, beliefs=sightings, together=(), zone=zone)

    def _has_own_places(self, subject: str, heard: Collection[str]) -> bool:
        """Return whether a robot reports that each looks at another place."""
        reports = [self.fusions[robot] for robot in heard if robot in self.fusions]
        return any(report.get(serving(report, subject)) == ANY for report in reports)

    def _correlation(self, subject: str, heard: Collection[str]) -> float:
        """Return the highest correlation that a robot reports for a subject."""
        reports = [self.correlations[robot] for robot in heard if robot in self.correlations]
        return max((report.get(serving(report, subject), 0.0) for report in reports), default=0.0)


def _together(log_likelihood: Floats, correlation: float) -> Floats:
    """Return the product of the beliefs, or their mean if the robots reject its best label."""
    weights = np.ones(len(log_likelihood))
    product = fuse('log_linear', log_likelihood, weights, correlation)
    probabilities = normalise(log_likelihood)
    if is_rejected(probabilities[:, product.argmax()], probabilities.max(axis=1), weights):
        return fuse('linear', log_likelihood, weights)
    return product


def _common(choices: Sequence[str]) -> str:
    """Return the label that more than half of the robots believe, or '' if there is none."""
    ((choice, count),) = Counter(choices).most_common(1) or (('', 0),)
    return choice if 2 * count > len(choices) else ''
