"""The reasons why one belief of this robot is invalid."""

from __future__ import annotations

import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import measurement_problem

# A belief this old is assumed to have an unset timestamp.
UNSTAMPED_NS = 20 * 365 * 86_400 * SECOND
AGE = 'age'
NAME_CHARACTERS_SHOWN = 40


@value
class BeliefProblem:
    """
    A reason why evidence is rejected.

    :param kind: problem category; the problem is reported again when it changes.
    :param brief: short description for tables.
    :param advice: explanation and suggested fix.
    """

    kind: str
    brief: str
    advice: str

    @property
    def text(self) -> str:
        """Return the full message."""
        return f'{self.brief}: {self.advice}' if self.advice else self.brief


def seconds(time_ns: int) -> str:
    """Format a duration for display."""
    time_s = time_ns / SECOND
    for unit, size in (('days', 86_400), ('h', 3_600), ('min', 60)):
        if time_s >= 2 * size:
            return f'{time_s / size:.0f} {unit}'
    return f'{time_s:.0f} s' if time_s >= 10 else f'{time_s:.1f} s'


def own_belief_problem(belief: BeliefSeen, policy: Policy | None) -> BeliefProblem | None:
    """Return why a local belief is invalid, or None if it is valid."""
    if policy is None:
        return BeliefProblem(
            'subject',
            f"no subject '{belief.subject[:NAME_CHARACTERS_SHOWN]}'",
            'beliefs about it are refused; name it under `subjects` in swarm.yaml, or correct what '
            'publishes them',
        )
    content_problem = _measurement_problem if policy.numbers else _likelihood_problem
    problem = _zone_problem(belief, policy) if policy.zone or belief.cells else None
    return problem or content_problem(belief, policy) or _age_problem(belief, policy)


def _zone_problem(belief: BeliefSeen, policy: Policy) -> BeliefProblem | None:
    if belief.labels_hash == policy.labels_hash and len(belief.cells) == policy.cells:
        return None
    return BeliefProblem(
        'zone',
        f"not the zone that '{policy.name}' has",
        'evidence is refused; a subject with `zone` takes only `zone_view`, with the corners of '
        'swarm.yaml',
    )


def _measurement_problem(belief: BeliefSeen, policy: Policy) -> BeliefProblem | None:
    if belief.labels_hash != policy.labels_hash:
        names = ', '.join(quantity.name for quantity in policy.numbers)
        return BeliefProblem(
            f'labels {belief.labels_hash}',
            f"other numbers than '{policy.name}' has",
            f'they are refused; publish on `measurement` with the names [{names}]',
        )
    if problem := measurement_problem(policy.numbers, belief.log_likelihood):
        cause, _, rule = problem.partition(': ')
        return BeliefProblem(
            'values', f"measurements of '{policy.name}' are refused ({cause})", rule
        )
    return None


def _likelihood_problem(belief: BeliefSeen, policy: Policy) -> BeliefProblem | None:
    count = len(belief.log_likelihood)
    if belief.labels_hash not in (0, policy.labels_hash) and policy.labels:
        return BeliefProblem(
            f'labels {belief.labels_hash}',
            f"other labels than '{policy.name}' has",
            f'beliefs are refused; they must have [{", ".join(policy.labels)}], in this order',
        )
    if count != len(policy.labels) or not count:
        return BeliefProblem(
            f'count {count}',
            f"{count} numbers for {len(policy.labels)} labels of '{policy.name}'",
            'beliefs are refused; they must have one number for each label in swarm.yaml',
        )
    if not all(map(math.isfinite, belief.log_likelihood)):
        return BeliefProblem(
            'values',
            f"beliefs about '{policy.name}' with invalid numbers",
            'they are refused; check the output of the model',
        )
    return None


def _age_problem(belief: BeliefSeen, policy: Policy) -> BeliefProblem | None:
    limit_ns, limit = age_limit(policy)
    if not limit_ns or belief.age_ns <= limit_ns:
        return None
    if belief.age_ns >= UNSTAMPED_NS:
        return BeliefProblem(
            'no stamp',
            f"beliefs about '{policy.name}' without a stamp, or from an unset clock",
            'they do not count; header.stamp must be when the sensor took the data, by the clock '
            'of this robot',
        )
    return BeliefProblem(
        AGE,
        f"stamps of '{policy.name}' are {seconds(belief.age_ns)} old",
        f'beliefs do not count beyond {seconds(limit_ns)} ({limit}); is the clock of the camera '
        'behind, is it a recording (play it with --clock, and set use_sim_time), or is the model '
        'too slow?',
    )


def age_limit(policy: Policy) -> tuple[int, str]:
    """Return the maximum belief age (0 for no limit) and the setting that defines it."""
    is_capped = 0 < policy.expires_after_ns <= policy.evidence_age_max_ns
    keys = 'evidence_age_max and expires_after' if is_capped else 'evidence_age_max'
    return policy.evidence_age_max_ns, keys
