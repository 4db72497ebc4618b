"""Findings about a camera or model that is too slow for the policy of its subject."""

from __future__ import annotations

from collections import OrderedDict, deque
from collections.abc import Iterator
from dataclasses import dataclass, field
import math
from typing import NamedTuple

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.belief_problems import seconds
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import BELIEF_PERIOD_TOO_LONG, MODEL_TOO_SLOW

# The period is too long if GAPS_MIN of the last BELIEFS_KEPT beliefs expired before the next one.
BELIEFS_KEPT = 8
GAPS_MIN = 3
# The model is too slow if its first belief came after the final decision this often in a row.
MISSES_MIN = 10
# A longer time without a belief is a pause, not a period. It also ends the findings.
PAUSE_NS = 30 * SECOND
# The suggested value leaves room for jitter and one retransmission.
MARGIN = 1.25


class _Arrival(NamedTuple):
    """The times of a belief's image, and of the step that took the belief."""

    born_ns: int
    arrived_ns: int


@dataclass(slots=True)
class _Timing:
    """
    The timing of this robot's beliefs under one policy.

    :ivar ages_ns: the age of each recent belief at the time when the next one replaced it.
    :ivar misses: the number of consecutive subjects that were final before their first belief.
    :ivar latency_ns: the age of the last belief on arrival.
    """

    policy: Policy
    ages_ns: deque[int] = field(default_factory=lambda: deque(maxlen=BELIEFS_KEPT))
    misses: int = 0
    latency_ns: int = 0
    last_ns: int = 0


class BeliefTiming:
    """Measures the period and the latency of one robot's beliefs, on up to `subjects_max`."""

    def __init__(self, subjects_max: int) -> None:
        self._subjects_max = subjects_max
        self._newest: OrderedDict[str, _Arrival] = OrderedDict()
        self._timings: dict[str, _Timing] = {}

    def record(self, belief: BeliefSeen, policy: Policy, now_ns: int, *, is_final: bool) -> None:
        """Record a belief; `is_final` says whether its subject takes no more evidence."""
        timing = self._timings.get(policy.name)
        if timing is None or now_ns - timing.last_ns > PAUSE_NS:
            timing = _Timing(policy)
            self._timings[policy.name] = timing
        timing.policy = policy
        timing.last_ns = now_ns
        timing.latency_ns = belief.age_ns
        previous = self._newest.pop(belief.subject, None)
        if previous is None:
            has_missed = is_final and belief.age_ns > policy.settle_ns
            timing.misses = timing.misses + 1 if has_missed else 0
        elif is_final:
            timing.ages_ns.clear()
        # Beliefs that arrive in one step have waited for the loop, which is no fault of the camera.
        elif previous.arrived_ns < now_ns <= previous.born_ns + PAUSE_NS:
            timing.ages_ns.append(now_ns - previous.born_ns)
        self._newest[belief.subject] = _Arrival(born_ns=now_ns - belief.age_ns, arrived_ns=now_ns)
        if len(self._newest) > self._subjects_max:
            self._newest.popitem(last=False)

    def findings(self, now_ns: int, *, is_throttled: bool) -> Iterator[Finding]:
        """
        Yield a finding for each policy that this robot's beliefs are too slow for.

        :param is_throttled: whether flow control slows the models down.
        """
        for timing in self._timings.values():
            if now_ns - timing.last_ns > PAUSE_NS:
                continue
            limit_ns = timing.policy.evidence_age_max_ns
            expired_ns = sorted(age_ns for age_ns in timing.ages_ns if age_ns > limit_ns)
            if limit_ns and len(expired_ns) >= GAPS_MIN:
                median_ns = expired_ns[len(expired_ns) // 2]
                yield _period_too_long(timing.policy, median_ns, is_throttled=is_throttled)
            if timing.misses >= MISSES_MIN:
                yield _model_too_slow(timing.policy, timing.latency_ns)


def _period_too_long(policy: Policy, age_ns: int, *, is_throttled: bool) -> Finding:
    other_fix = 'raise the byte budget' if is_throttled else 'use a faster camera or model'
    needed_s = math.ceil(MARGIN * age_ns / SECOND)
    keys = f'`subjects.{policy.name}.evidence_age_max`'
    if 0 < policy.expires_after_ns < needed_s * SECOND:
        keys += ' and `expires_after`'
    return BELIEF_PERIOD_TOO_LONG.finding(
        f"a belief about '{policy.name}' is {seconds(age_ns)} old when the next one arrives, but "
        f'counts for only {seconds(policy.evidence_age_max_ns)}, so the decision may flip',
        f'set {keys} to at least {needed_s} s, or {other_fix}',
    )


def _model_too_slow(policy: Policy, latency_ns: int) -> Finding:
    needed_ns = round(MARGIN * latency_ns)
    keys = f'`subjects.{policy.name}.settle`'
    if policy.deadline_ns <= needed_ns:
        keys += ' and `deadline`'
    return MODEL_TOO_SLOW.finding(
        f"beliefs about '{policy.name}' take {seconds(latency_ns)}, and arrive after the decision "
        'is final, so they do not count',
        f'raise {keys} above {seconds(needed_ns)}, or write `revise: on_change`',
    )
