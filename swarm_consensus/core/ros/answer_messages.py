"""Converts the messages of the topic `answers`."""

from __future__ import annotations

from collections.abc import Callable
import math

from builtin_interfaces.msg import Time

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.answers.present_answers import AnswersRepeated, PresentAnswer
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.values.types import Decision
from swarm_consensus.core.ros.convert import decision_to_message, estimate_to_message
from swarm_consensus.msg import Decision as DecisionMessage
from swarm_consensus.msg import PresentAnswer as PresentAnswerMessage
from swarm_consensus.msg import PresentAnswers

# Each step with a decision gives a message. One that is lost is made up for by the next repeat.
ANSWERS_DEPTH = 100


def answers_to_message(
    repeat: AnswersRepeated, policies: Policies, stamp: Time, steady_ns: int
) -> PresentAnswers:
    """Convert answers, given the present time on the ROS clock and on a steady clock."""
    return PresentAnswers(
        robot=repeat.robot,
        incarnation=repeat.incarnation,
        steady_time=steady_ns,
        subjects=repeat.subject_count,
        answers=[_answer_to_message(answer, policies, stamp) for answer in repeat.answers],
    )


def _answer_to_message(
    answer: PresentAnswer, policies: Policies, stamp: Time
) -> PresentAnswerMessage:
    message = PresentAnswerMessage(
        decision=decision_to_message(answer.decision, stamp),
        valid_for=math.inf if answer.valid_ns is None else answer.valid_ns / SECOND,
        is_new=answer.is_new,
    )
    policy = policies.find(answer.decision.subject)
    if policy is not None and policy.numbers:
        estimate = estimate_to_message(answer.decision, policy.numbers, stamp)
        message.values = estimate.values
        message.margins = estimate.margins
    return message


def answers_from_message(
    message: PresentAnswers, convert: Callable[[DecisionMessage], Decision | None]
) -> AnswersRepeated:
    """
    Return the answers in a message.

    :param convert: converts a decision, or returns None to leave it out.
    """
    answers = tuple(
        PresentAnswer(decision, _valid_ns(each.valid_for), each.is_new)
        for each in message.answers
        if (decision := convert(each.decision)) is not None
    )
    return AnswersRepeated(
        message.robot, message.incarnation, message.steady_time, answers, message.subjects
    )


def _valid_ns(valid_s: float) -> int | None:
    if valid_s == math.inf:
        return None
    return round(valid_s * SECOND) if valid_s > 0.0 else 0
