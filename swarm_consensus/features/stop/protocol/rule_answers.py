"""
The answers on which rules act. Times are on one steady clock.

Only a DECIDED answer counts, and only while consensus_node repeats it in time.
"""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.answers.held_answers import HeldAnswers
from swarm_consensus.core.decide.answers.present_answers import SILENCE_NS_MAX, AnswersRepeated
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.stop.protocol.rule import AnswerRule


@value
class RuleCause:
    """
    Why a rule is in force.

    :param is_answered: whether the subject has another answer; otherwise it has none.
    """

    text: str
    is_answered: bool = False


class RuleAnswers:
    """The present answers on the subjects of some rules."""

    def __init__(self, rules: Iterable[AnswerRule]) -> None:
        self._held = HeldAnswers()
        self._repeated_ns: int | None = None
        # The robot's last explanation of each subject that is not DECIDED.
        self._reasons = {rule.subject: '' for rule in rules}

    def on_repeat(self, repeat: AnswersRepeated, now_ns: int) -> None:
        """Take a message of the topic `answers`."""
        answers = tuple(each for each in repeat.answers if each.decision.subject in self._reasons)
        self._held.apply(replace(repeat, answers=answers), now_ns)
        self._repeated_ns = now_ns
        for decision in (each.decision for each in answers):
            is_decided = decision.status is Status.DECIDED
            self._reasons[decision.subject] = '' if is_decided else decision.reason

    def cause(self, rule: AnswerRule, now_ns: int) -> RuleCause | None:
        """Return why a rule is in force, or None if its subject has the rule's answer."""
        self._held.expire(now_ns)
        held = self._held.get(rule.subject)
        reason = self._reasons[rule.subject]
        if held is not None and held.has_timed_out:
            reason = held.decision.reason
        elif held is not None and held.decision.status is Status.DECIDED:
            assert self._repeated_ns is not None
            choice = held.decision.choice
            # An answer without an expiry outlasts a silent robot, which cannot tell of a change.
            if now_ns - self._repeated_ns > SILENCE_NS_MAX:
                reason = 'consensus_node is silent'
            elif choice == rule.unless:
                return None
            else:
                return RuleCause(f"{rule.subject} is '{choice}'", is_answered=True)
        text = f'{rule.subject} has no answer'
        return RuleCause(f'{text}: {reason}' if reason else text)
