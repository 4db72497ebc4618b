"""
Reads the content of a recorded step without the runtime's types.

Those types change between releases, and a recording of any release must stay readable.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.recording.values import fields_of, parse_output_text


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
    :param outputs: the serialized outputs; their `repr` in releases up to 0.6.0.
    """

    robot: str
    incarnation: int
    inputs: Sequence[Any]
    outputs: Sequence[Any]

    def input_fields(self, name: str) -> Iterator[Any]:
        """Yield the serialized fields of each input whose type has this name."""
        for item in self.inputs:
            if (fields := fields_of(item, name)) is not None:
                yield fields

    def output_fields(self, *names: str) -> Iterator[Any]:
        """Yield the serialized fields, by name, of each output whose type has one of the names."""
        for output in self.outputs:
            if isinstance(output, str) and output.partition('(')[0] in names:
                output = parse_output_text(output)
            for name in names:
                if (fields := fields_of(output, name)) is not None:
                    yield fields

    def decisions(self) -> Iterator[RecordedDecision]:
        """Yield the decisions that the robot published."""
        for fields in self.output_fields('DecisionMade', 'DecisionRepeated'):
            yield msgspec.convert(fields_of(fields['decision'], 'Decision'), RecordedDecision)
