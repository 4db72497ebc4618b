"""
Belief diagnostics: whether a robot's beliefs on each subject are accepted, and if not, why.

A rejected belief leaves no trace in a decision, so a robot with an unsynchronized camera clock
looks like one without observations. This module inspects the beliefs themselves, regardless of the
subject's level and decision state. It reports a problem when it appears, when its reason changes
and when it is resolved.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field
import re
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.belief_problems import (
    AGE,
    BeliefProblem,
    own_belief_problem,
    seconds,
)
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, InferenceUpdate
from swarm_consensus.core.decide.beliefs.robot_cameras import shared_subjects
from swarm_consensus.core.decide.policy.policy import Policies, Policy
from swarm_consensus.core.decide.values.types import EvidenceResult, Gossip
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Notice, Output

# Beliefs count as arriving if the last accepted one is at most this old; a single late belief is
# then ignored.
RECENT_NS = 5 * SECOND
# Warn if peers have had evidence for this long and this robot has never had any.
GRACE_NS = 5 * SECOND
# Timeout of the inference_node status, which is published every wall clock second; simulated time
# may run faster.
TOLD_NS = 30 * SECOND
# Interval at which a robot without evidence repeats the reason.
REASON_REPEAT_NS = 5 * SECOND
REASON_AGE_MAX_NS = 3 * REASON_REPEAT_NS
REASON_CHARACTERS_MAX = 200
SUBJECTS_PER_REASON_MAX = 16
# Stale beliefs are reported only after this long without an accepted one.
AGED_NS = SECOND
# A problem without a subject is cleared if it has not recurred for this long.
UNNAMED_NS = 60 * SECOND
_NUMBERS = re.compile(r'[0-9.]+')
DIFFERS = 'differs'
NAMES_SHOWN = 5
# Status values for tables; any other value is a short problem description.
COMES = 'yes'
NOTHING = '-'
LAST = 'last belief '

# Results which show that a peer's evidence has the same labels as ours.
_FITS = (EvidenceResult.ACCEPTED, EvidenceResult.OLD, EvidenceResult.STALE, EvidenceResult.CLOSED)
_DIFFERS = (EvidenceResult.WRONG_LABELS, EvidenceResult.BAD_VALUES)


@value
class NoEvidence:
    """
    Notification that the sender has no usable evidence on some subjects, or has some again.

    :param reason: short reason; '' if the sender has evidence again.
    :param subjects: the names of their policies.
    """

    reason: Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)]
    subjects: Annotated[tuple[str, ...], Bounds(length_max=SUBJECTS_PER_REASON_MAX)]


@dataclass(slots=True)
class _OwnState:
    """State of this robot's beliefs under one policy."""

    counted_ns: int | None = None
    trouble: BeliefProblem | None = None
    begun_ns: int = 0
    troubled_ns: int = 0


@dataclass(slots=True)
class _PeerState:
    """Peer evidence: when it first appeared, and whether each peer's latest labels match."""

    since_ns: int
    fits: dict[str, bool] = field(default_factory=dict)


def listed(robots: Collection[str]) -> str:
    """Format a list of robot names, truncating long lists."""
    shown = ', '.join(sorted(robots)[:NAMES_SHOWN])
    more = len(robots) - NAMES_SHOWN
    return f'{shown} and {more} more' if more > 0 else shown


def is_blind(sees: str) -> bool:
    """Return whether a `BeliefHealth.sees` value indicates a problem to fix."""
    return sees not in ('', COMES, NOTHING) and not sees.startswith(LAST)


def _no_input_problem(subject: str, *, has_numbers: bool) -> BeliefProblem:
    topic = 'measurement' if has_numbers else 'belief'
    sensor, node = ('sensor', 'its node') if has_numbers else ('camera', 'inference_node')
    return BeliefProblem(
        'none',
        f"no {topic}s about '{subject}'",
        f'none has come on the topic {topic} since this robot started, and other robots have '
        f'some; is there a {sensor} here, and does {node} run?',
    )


_UNREADABLE = BeliefProblem(
    'unreadable',
    'messages on `belief` that cannot be read',
    'they do not match swarm_consensus/msg/Belief of this release; rebuild their publisher',
)
_GUEST = BeliefProblem(
    'guest',
    'a guest',
    'swarm.yaml does not name this robot, so its beliefs count at the level `fused` with '
    '`gossip: exact` alone',
)


class BeliefHealth:
    """
    Belief diagnostics of one robot.

    :ivar sees: status for tables: COMES, LAST plus the elapsed time, a short problem description,
        or NOTHING if no reachable robot has evidence.
    :ivar problems: full problem descriptions, including problems with peers' evidence.
    :ivar shared: the subjects with several cameras on this robot; see `shared_subjects`.
    """

    def __init__(self, config: RuntimeConfig, policies: Policies | None = None) -> None:
        self._robot = config.robot
        self._robots = config.robots
        self._others_max = config.members_max
        self._policies = policies or Policies(config.policies)
        self._own: dict[str, _OwnState] = {}
        self._others: dict[str, _PeerState] = {}
        self._inference_updates: dict[str, tuple[BeliefProblem | None, int]] = {}
        self._alive: Collection[str] = ()
        # By peer and policy, the reported reason for having no evidence, and when it arrived.
        self._reasons: dict[tuple[str, str], tuple[str, int]] = {}
        # By policy, why a sound sensor of this robot has nothing to measure.
        self._idle: dict[str, str] = {}
        # By policy, this robot's reasons; those that it last announced, and when.
        self._own_reasons: dict[str, str] = {}
        self._announced: dict[str, str] = {}
        self._stretch = 1
        self._reason_ns = 0
        self._now_ns = 0
        # Kind of each problem already reported to the operator, by topic.
        self._logged: dict[str, str] = {}
        self.shared = shared_subjects(config.cameras)
        self.sees = NOTHING
        self.problems: tuple[str, ...] = ()

    # -- inputs ------------------------------------------------------------------------------------

    def on_own_belief(self, belief: BeliefSeen, serves: bool, now_ns: int) -> None:
        """
        Inspect a belief of this robot.

        :param serves: whether this robot may contribute evidence to the subject at all.
        """
        policy = self._policies.find(belief.subject)
        trouble = own_belief_problem(belief, policy) if serves else _GUEST
        self._record_own_result('' if policy is None else policy.name, trouble, now_ns)

    def on_unreadable_belief(self, now_ns: int) -> None:
        """Record a belief message that could not be decoded."""
        self._record_own_result('', _UNREADABLE, now_ns)

    def _record_own_result(self, name: str, trouble: BeliefProblem | None, now_ns: int) -> None:
        own = self._own.setdefault(name, _OwnState())
        aged = own.trouble is not None and own.trouble.kind == AGE
        if trouble is None:
            own.counted_ns = now_ns
            if aged and now_ns - own.begun_ns < AGED_NS:
                own.trouble = None
        elif trouble.kind != AGE or aged or not _recent(own, now_ns):
            if own.trouble is None or own.trouble.kind != trouble.kind:
                own.begun_ns = now_ns
            own.trouble = trouble
            own.troubled_ns = now_ns

    def on_subject_observed(self, subject: str, now_ns: int) -> None:
        """Record that some robot has evidence on a subject."""
        policy = self._policies.find(subject)
        if policy is not None:
            self._others.setdefault(policy.name, _PeerState(now_ns))

    def on_peer_evidence(
        self, robot: str, subject: str, outcome: EvidenceResult, now_ns: int
    ) -> None:
        """Record the result of a peer's evidence."""
        self.on_subject_observed(subject, now_ns)
        policy = self._policies.find(subject)
        if policy is None or outcome not in _FITS + _DIFFERS:
            return
        fits = self._others[policy.name].fits
        if robot in fits or len(fits) < self._others_max:
            fits[robot] = outcome in _FITS

    def remove_robots(self, robots: Collection[str]) -> None:
        """Forget departed robots."""
        for others in self._others.values():
            for robot in robots:
                others.fits.pop(robot, None)

    def on_inference_update(self, update: InferenceUpdate, now_ns: int) -> None:
        """Record the status of a local inference_node."""
        subject = update.subject
        if subject in self.shared:
            shared, camera = self.shared[subject]
            shared.on_report(camera, update.problem, now_ns)
            subject = shared.name
        policy = self._policies.find(subject)
        if policy is not None:
            brief, _, advice = update.problem.partition(': ')
            trouble = BeliefProblem('told', brief, advice) if brief else None
            self._inference_updates[policy.name] = trouble, now_ns
            self._idle[policy.name] = update.idle

    # -- reports -----------------------------------------------------------------------------------

    def update_status(self, alive: Collection[str], now_ns: int, outputs: list[Output]) -> None:
        """
        Update the status and report changes to the operator.

        :param alive: the reachable robots.
        """
        self._alive = alive
        self._now_ns = now_ns
        troubles: dict[str, BeliefProblem] = {}
        problems: list[str] = []
        # Rank of each state: problems first, worst first, then the healthy state.
        states: dict[str, int] = {}
        reasons: dict[str, str] = {}
        for name in sorted({*self._own, *self._inference_updates, *self._others}):
            own = self._own_problem_under_policy(name, now_ns)
            differs = self._label_mismatch(name)
            reported = None if own is not None else self._inference_problem(name, now_ns)
            if own is not None:
                troubles[f"beliefs about '{name}'" if name else 'beliefs'] = own
            if differs is not None:
                troubles[f"the labels of '{name}'"] = differs
            problems += [
                problem.text for problem in (own, reported, differs) if problem is not None
            ]
            state, order = self._subject_status(name, own or reported or differs, now_ns)
            states[state] = order
            reasons[name] = state if is_blind(state) else self._idle.get(name, '')
        # A problem without a subject, such as a misspelled name, may be the cause too.
        unnamed = reasons.pop('', '')
        self._own_reasons = {x: why or unnamed for x, why in reasons.items() if why or unnamed}
        self.problems = tuple(problems)
        self.sees = min(states, key=lambda state: states[state], default=NOTHING)
        self._log_changes(troubles, outputs)

    def describe_missing(self, subject: str, voters: Collection[str]) -> str:
        """
        Describe which robots have no evidence on a subject, and why if known.

        :param voters: robots that have evidence.
        :returns: suffix for a reason; '' if no evidence is missing or the robots cannot be
            identified.
        """
        policy = self._policies.find(subject)
        if policy is None or not policy.takes_evidence or policy.gossip is not Gossip.EXACT:
            return ''
        parts = [
            robot + (f' ({why})' if (why := self._no_evidence_reason(robot, policy)) else '')
            for robot in self._robots
            # It is usual that a robot does not see a zone.
            if robot not in voters and (not policy.zone or self._no_evidence_reason(robot, policy))
        ]
        return f'; none of {listed(parts)}' if parts else ''

    def _no_evidence_reason(self, robot: str, policy: Policy) -> str:
        """Return why a robot has no evidence, or '' if the reason is unknown."""
        if robot == self._robot:
            return self._own_reasons.get(policy.name, '')
        if robot not in self._alive:
            return 'not heard'
        reason, received_ns = self._reasons.get((robot, policy.name), ('', 0))
        return reason if self._now_ns - received_ns <= REASON_AGE_MAX_NS * self._stretch else ''

    # -- peer messages -----------------------------------------------------------------------------

    def take_due_messages(self, now_ns: int, stretch: int = 1) -> list[NoEvidence]:
        """Return the messages to broadcast now; see `Overlay` for `stretch`."""
        self._stretch = stretch
        reasons = self._own_reasons
        if not reasons and not self._announced:
            return []
        is_same = _without_numbers(reasons) == _without_numbers(self._announced)
        if is_same and now_ns - self._reason_ns < REASON_REPEAT_NS * stretch:
            return []
        subjects: dict[str, list[str]] = {}
        for name in sorted({*reasons, *self._announced}):
            subjects.setdefault(reasons.get(name, '')[:REASON_CHARACTERS_MAX], []).append(name)
        self._announced = reasons
        self._reason_ns = now_ns
        return [
            NoEvidence(reason, tuple(names[at : at + SUBJECTS_PER_REASON_MAX]))
            for reason, names in subjects.items()
            for at in range(0, len(names), SUBJECTS_PER_REASON_MAX)
        ]

    def receive(self, robot: str, message: NoEvidence, now_ns: int) -> None:
        """Record a peer's reason for having no evidence."""
        reason = ''.join(char for char in message.reason if char.isprintable())
        for policy in filter(None, map(self._policies.find, message.subjects)):
            # Only the robots of swarm.yaml appear in a reason, which also bounds the table.
            if reason and robot in self._robots:
                self._reasons[robot, policy.name] = reason, now_ns
            else:
                self._reasons.pop((robot, policy.name), None)

    # -- status ------------------------------------------------------------------------------------

    def _subject_status(
        self, name: str, trouble: BeliefProblem | None, now_ns: int
    ) -> tuple[str, int]:
        """Return a subject's status for tables and its rank among the subjects."""
        own = self._own.get(name)
        if trouble is not None and (
            not trouble.kind.startswith(DIFFERS) or self._has_minority_labels(name)
        ):
            return trouble.brief, 0
        if own is None or own.counted_ns is None:
            return NOTHING, 3
        if _recent(own, now_ns):
            return COMES, 2
        return f'{LAST}{seconds(now_ns - own.counted_ns)} ago', 1

    def _own_problem_under_policy(self, name: str, now_ns: int) -> BeliefProblem | None:
        """Return the problem, if any, with this robot's beliefs under one policy."""
        own = self._own.get(name)
        _, updated_ns = self._inference_updates.get(name, (None, None))
        others = self._others.get(name)
        policy = self._policies.find(name)
        has_numbers = policy is not None and bool(policy.numbers)
        if updated_ns is not None and now_ns - updated_ns > TOLD_NS and not _recent(own, now_ns):
            return BeliefProblem(
                'silent',
                f"the {'source' if has_numbers else 'model'} for '{name}' is silent",
                'its node no longer publishes on inference_status; check its log for the cause',
            )
        if policy is not None and (silent := self._silent_camera(policy, now_ns)):
            return silent
        if own is None:
            if updated_ns is not None or others is None or now_ns - others.since_ns < GRACE_NS:
                return None
            # A robot without a camera may still ask about a zone.
            if policy is not None and policy.zone:
                return None
            return _no_input_problem(name, has_numbers=has_numbers)
        if own.trouble is None or (own.trouble.kind == AGE and now_ns - own.begun_ns < AGED_NS):
            return None
        # An unknown subject can never have an accepted belief, so use a timeout alone.
        quiet_ns = RECENT_NS if name else UNNAMED_NS
        if now_ns - own.troubled_ns > quiet_ns and (not name or _recent(own, now_ns)):
            own.trouble = None
        return own.trouble

    def _silent_camera(self, policy: Policy, now_ns: int) -> BeliefProblem | None:
        """Return the problem of a camera whose silence the robot's other cameras would hide."""
        for shared, name in self.shared.values():
            if name or self._policies.find(shared.name) is not policy:
                continue
            for camera, cause in shared.silent_cameras(policy.evidence_age_max_ns, now_ns):
                brief, _, advice = cause.partition(': ')
                return BeliefProblem(
                    f'camera {camera} {bool(cause)}',
                    f'camera {camera}, {brief}' if cause else f'camera {camera} is silent',
                    advice or f"'{shared.name}' needs each camera; check the log of that node",
                )
        return None

    def _inference_problem(self, name: str, now_ns: int) -> BeliefProblem | None:
        """Return the problem that inference_node has logged, unless beliefs are arriving."""
        trouble, _ = self._inference_updates.get(name, (None, 0))
        policy = self._policies.find(name)
        recent_ns = RECENT_NS
        if policy is not None and policy.expires_after_ns:
            # The reason of an expiry needs the cause by then.
            recent_ns = min(recent_ns, policy.expires_after_ns // 2)
        return None if _recent(self._own.get(name), now_ns, recent_ns) else trouble

    def _label_mismatch(self, name: str) -> BeliefProblem | None:
        """Return a problem that names the peers whose labels for a subject differ."""
        others = self._others.get(name)
        odd = [] if others is None else [peer for peer, fits in others.fits.items() if not fits]
        if not odd:
            return None
        return BeliefProblem(
            f'{DIFFERS} {listed(odd)}',
            f"labels of '{name}' differ from those of {listed(odd)}",
            'neither side counts the evidence of the other; give all robots the same swarm.yaml, '
            'with the labels in one order',
        )

    def _has_minority_labels(self, name: str) -> bool:
        """Return whether most peers have different labels, which makes this robot the outlier."""
        fits = self._others[name].fits.values()
        return 2 * sum(fits) < len(fits)

    def _log_changes(self, troubles: dict[str, BeliefProblem], outputs: list[Output]) -> None:
        for what, trouble in troubles.items():
            if self._logged.get(what) != trouble.kind:
                outputs.append(Notice(trouble.text, warning=True))
        for what in sorted(self._logged.keys() - troubles.keys()):
            outputs.append(Notice(f'{what}: problem resolved'))
        self._logged = {what: trouble.kind for what, trouble in troubles.items()}


def _without_numbers(reasons: dict[str, str]) -> dict[str, str]:
    """Return reasons without their elapsed times, whose change is no news."""
    return {name: _NUMBERS.sub('', reason) for name, reason in reasons.items()}


def _recent(own: _OwnState | None, now_ns: int, recent_ns: int = RECENT_NS) -> bool:
    """Return whether accepted beliefs have arrived recently."""
    if own is None or own.counted_ns is None:
        return False
    return now_ns - own.counted_ns <= recent_ns


def describe_evidence_count(robots: int) -> str:
    """Format the number of robots that have evidence."""
    return f'evidence of {robots} robot{"" if robots == 1 else "s"}'
