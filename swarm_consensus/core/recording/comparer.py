"""Compares the outputs and frames of a replayed call with the recorded ones."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest
import re

from swarm_consensus.core.base.values import value
from swarm_consensus.core.recording.former_names import FORMER_NAMES, FORMER_TEXTS
from swarm_consensus.core.recording.rounded import RoundingFilter
from swarm_consensus.core.recording.tape import Sent
from swarm_consensus.core.subjects.messages import DecisionMade, DecisionRepeated

# The pattern of a string literal in the text of an output.
STRING = r"""(?:'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")"""
# Stands for an output that only the other side has.
NO_OUTPUT = 'nothing more'

# A string, which is kept, or the class name of a nested value or enum member.
_NESTED_NAME = re.compile(rf'({STRING})|\w+(?=\()|(?<=<)\w+')
# The text of a `Notice`, which a release may reword.
_NOTICE_TEXT = re.compile(rf'^Notice\(text={STRING}')


@value
class Divergence:
    """
    A difference between the replay and the recording.

    :param call: index of the call in the recording, starting at 0.
    :param seconds: time since the start of the recording.
    """

    call: int
    seconds: float
    what: str
    recorded: str
    replayed: str


@value
class CallEffects:
    """The outputs of one call as text, and the frames that it sent."""

    outputs: Sequence[str]
    frames: Sequence[Sent]


class Diverged(Exception):
    """The replay differs from the recording, and cannot continue."""

    def __init__(self, what: str, recorded: str, replayed: str) -> None:
        super().__init__(what)
        self.what = what
        self.recorded = recorded
        self.replayed = replayed

    def at(self, call: int, seconds: float) -> Divergence:
        """Return the difference with its position in the recording."""
        return Divergence(call, seconds, self.what, self.recorded, self.replayed)


def compare_outputs(
    recorded: Sequence[str], replayed: Sequence[str], rounding: RoundingFilter | None = None
) -> None:
    """Raise `Diverged` at the first output that differs."""
    for old, new in zip_longest(recorded, replayed, fillvalue=NO_OUTPUT):
        if not same_output(old, new, rounding=rounding):
            raise Diverged('tells', old, new)


def compare_frames(recorded: Sequence[Sent], replayed: Sequence[Sent]) -> None:
    """Raise `Diverged` if the frames differ."""
    if recorded != replayed:
        raise Diverged('sends frames', _frames(recorded), _frames(replayed))


def same_output(recorded: str, replayed: str, *, rounding: RoundingFilter | None = None) -> bool:
    """Return whether two outputs differ at most in names, wording and accepted rounding."""
    if recorded == replayed:
        return True
    old = _comparable(recorded)
    new = _comparable(replayed)
    return old == new or (rounding is not None and rounding.accepts(old, new))


def type_of(output: str) -> str:
    """Return the current name of an output's type."""
    name = output.partition('(')[0]
    if name == DecisionRepeated.__name__:
        # Earlier releases did not tell it from a new decision.
        return DecisionMade.__name__
    return FORMER_NAMES.get(name, name)


def _comparable(output: str) -> str:
    """Return an output's type, and its content without log text, former wording or nested names."""
    output = _NOTICE_TEXT.sub('Notice(', output)
    for former, now in FORMER_TEXTS.items():
        output = output.replace(former, now)
    return type_of(output) + '(' + _NESTED_NAME.sub(r'\1', output.partition('(')[2])


def _frames(frames: Sequence[Sent]) -> str:
    texts = [
        f'#{number} of class {kind} to {to or "all"} ({digest.hex()})'
        for kind, to, number, digest in frames
    ]
    return ', '.join(texts) or 'none'
