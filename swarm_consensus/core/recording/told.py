"""Parses the decisions that a recording stores as text."""

from __future__ import annotations

import ast
import re

from swarm_consensus.core.decisions.types import Decision, Level, Status

# Matches a string literal, which is left unchanged, or an Enum member with its number.
_STRING_OR_MEMBER = re.compile(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|<\w+\.\w+: (\d+)>""")
_BEGIN = 'DecisionMade(decision='


def decision_in(output: str) -> Decision | None:
    """
    Parse the decision from an output's text; return None for other outputs.

    :raises ValueError: if this release cannot parse the decision.
    """
    if not output.startswith(_BEGIN):
        return None
    text = _STRING_OR_MEMBER.sub(lambda found: found[1] or found[0], output[len(_BEGIN) : -1])
    try:
        call = ast.parse(text, mode='eval').body
        if not isinstance(call, ast.Call):
            raise TypeError(text)
        fields = {str(each.arg): ast.literal_eval(each.value) for each in call.keywords}
        fields.update(level=Level(fields['level']), status=Status(fields['status']))
        return Decision(**fields)
    except (SyntaxError, TypeError, KeyError) as error:
        raise ValueError(f'a decision cannot be read: {error}') from None
