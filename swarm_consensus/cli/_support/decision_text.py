"""The output of `swarm decide` and `swarm propose`."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

import msgspec

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.client.cli.printing import escaped, print_json
from swarm_consensus.core.client.decision_watch.changes import is_proposed_value
from swarm_consensus.views.answer_text import INTERVAL, age_text

if TYPE_CHECKING:
    from swarm_consensus.client import Decision
    from swarm_consensus.views.evidence.explanation import Explanation


def print_decision(
    decision: Decision, as_json: bool, why: Explanation | None = None, *, follows: bool = False
) -> int:
    """Print a decision, or why there is none; return the exit code, 0 if it has an answer."""
    if as_json:
        # msgspec writes the bytes of `value` as base64.
        fields: dict[str, Any] = msgspec.to_builtins(decision)
        fields |= {'status': decision.status.name, 'level': decision.level.name.lower()}
        fields['expired'] = decision.expired
        if decision.numbers:
            fields['numbers'] = {
                name: {key: getattr(number, key) for key in ('value', 'margin', 'low', 'high')}
                for name, number in decision.numbers.items()
            }
        print_json(json_text(fields | ({'why': msgspec.to_builtins(why)} if why else {})))
    elif decision.answered:
        print('\n'.join(map(escaped, [_summary(decision), *_lines(decision, why)])), flush=True)
    else:
        text = f'{decision.subject}: {decision.status.name}: {decision.reason}'
        # A program that reads the answers must also see their end.
        stream = sys.stdout if decision.expired and follows else sys.stderr
        print('\n'.join(map(escaped, [text, *_lines(decision, why)])), file=stream, flush=True)
    return int(not decision.answered)


def _summary(decision: Decision) -> str:
    source = f'proposed by {decision.proposer}'
    if decision.voters or decision.level.name == 'FUSED':
        count = decision.robots or len(decision.voters)
        sure = f'{format_confidence_percent(decision.confidence)} sure'
        source = f'{INTERVAL if decision.numbers else sure}, robots: {count}'
    choice = decision.choice or f'<{len(decision.value)} bytes>'
    place = f'{decision.level.name.lower()}, revision {decision.revision}'
    age = '' if is_proposed_value(decision) else f', evidence {age_text(decision.oldest_age_s)}'
    return f'{decision.subject}: {decision.status.name} {choice} ({source}; {place}){age}'


def _lines(decision: Decision, why: Explanation | None) -> list[str]:
    if why is None:
        return []
    votes = [
        f'{x.robot} {x.stance.value}: {x.label} {x.sure}'.rstrip()
        + (f' ({x.detail})' if x.detail else '')
        for x in why.testimonies
    ]
    checks = [f'{x.name}: {x.reached or "-"}, policy {x.demanded}' for x in why.checks]
    lines = [why.sentence, *votes, *why.missing, *checks, why.note]
    if not is_proposed_value(decision):
        lines.append(f'The evidence that last supported it is {age_text(decision.oldest_age_s)}.')
    return [f'  {line}' for line in lines]
