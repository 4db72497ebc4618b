"""
Reads the content of a recorded step without the runtime's types.

Those types change between releases, and a recording of any release must stay readable.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
import re
from typing import Any

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.recording.values import fields_of

# Matches a string literal, which is left unchanged, or an Enum member with its name.
_STRING_OR_MEMBER = re.compile(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|<\w+\.(\w+): \d+>""")


@value
class RecordedDecision:
    """
    A decision that a recorded robot published, with the fields that all releases have.

    :param level: the name of the level, such as COMMITTED.
    :param status: the name of the status, such as DECIDED.
    :param index: its log index; 0 if it is not in the log.
    """

    subject: str
    choice: str
    level: str
    status: str
    index: int


@value
class RecordedStep:
    """
    One step of a recorded robot. Its methods raise `ValueError` for invalid content.

    :param inputs: the serialized inputs.
    :param outputs: the `repr` of each output.
    """

    robot: str
    incarnation: int
    inputs: Sequence[Any]
    outputs: Sequence[str]

    def input_fields(self, name: str) -> Iterator[Any]:
        """Yield the serialized fields of each input whose type has this name."""
        for item in self.inputs:
            if (fields := fields_of(item, name)) is not None:
                yield fields

    def output_fields(self, name: str, fields: Sequence[str]) -> Iterator[dict[str, Any]]:
        """Yield the given fields of each output whose type has this name."""
        for output in self.outputs:
            if output.startswith(f'{name}('):
                yield _literals(_parse(output), fields)

    def decisions(self) -> Iterator[RecordedDecision]:
        """Yield the decisions that the robot published."""
        for output in self.outputs:
            if output.startswith(('DecisionMade(', 'DecisionRepeated(')):
                (decision,) = _arguments(_parse(output), ['decision'])
                fields = _literals(decision, ('subject', 'choice', 'level', 'status', 'index'))
                yield msgspec.convert(fields, RecordedDecision)


def _parse(output: str) -> ast.expr:
    text = _STRING_OR_MEMBER.sub(lambda found: repr(found[1]) if found[1] else found[0], output)
    try:
        return ast.parse(text, mode='eval').body
    # The parser reports excessive nesting as a MemoryError.
    except (SyntaxError, MemoryError) as error:
        raise ValueError(f'an output cannot be read: {error}') from None


def _arguments(call: ast.expr, names: Sequence[str]) -> list[ast.expr]:
    keywords = call.keywords if isinstance(call, ast.Call) else []
    arguments = {keyword.arg: keyword.value for keyword in keywords}
    if missing := [name for name in names if name not in arguments]:
        raise ValueError(f'an output lacks the fields {", ".join(missing)}')
    return [arguments[name] for name in names]


def _literals(call: ast.expr, names: Sequence[str]) -> dict[str, Any]:
    return dict(zip(names, map(ast.literal_eval, _arguments(call, names)), strict=True))
