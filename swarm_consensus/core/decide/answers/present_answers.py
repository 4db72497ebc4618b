"""
The values by which a robot tells its programs that an answer is still valid.

core/decide/runtime/ makes them, the topic `answers` carries them, and held_answers.py
applies them.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, is_proposed
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput

REPEAT_PERIOD_NS = 500 * MILLISECOND
# An answer that can expire is valid for at most this long, unless it is repeated. A silent robot
# cannot tell of contrary evidence, so a long `expires_after` must not extend it.
SILENCE_NS_MAX = 3 * SECOND


@value
class RepeatAnswers(FeatureInput):
    """
    Request for the next repeat; due each `REPEAT_PERIOD_NS` while a program listens.

    It comes from a steady clock, so a robot in a paused simulation still shows that it is alive.

    :param has_new_subscriber: whether all answers are needed as soon as possible.
    """

    has_new_subscriber: bool = False


@value
class PresentAnswer:
    """
    What a robot answers on a subject now.

    :param valid_ns: how long a program may act on it; None until it is replaced, 0 if the decision
        has no answer.
    :param is_new: whether the robot publishes it as a decision now; otherwise it is a repeat.
    """

    decision: Decision
    valid_ns: int | None
    is_new: bool = False


@value
class AnswersRepeated(FeatureOutput):
    """
    Some of a robot's present answers; a later one on a subject replaces an earlier one.

    :param sent_ns: the time from which they are valid, on a steady clock of this boot.
    :param subject_count: about how many subjects take turns.
    """

    robot: str
    incarnation: int
    sent_ns: int
    answers: tuple[PresentAnswer, ...]
    subject_count: int = 0


def time_left_ns(decision: Decision, policy: Policy | None) -> int | None:
    """Return the time until an answer expires without new evidence; None if it never does."""
    if not decision.status.answered:
        return 0
    if policy is None or not policy.expires_after_ns or is_proposed(decision):
        return None
    return max(0, policy.expires_after_ns - round(decision.oldest_age_s * SECOND))
