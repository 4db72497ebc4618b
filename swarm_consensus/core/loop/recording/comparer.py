"""Compares the outputs and frames of a replayed call with the recorded ones."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest

from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.recording.rounded import RoundingFilter
from swarm_consensus.core.loop.recording.tape import Sent
from swarm_consensus.core.loop.recording.values import output_text

# Stands for an output that only the other side has.
_NO_OUTPUT = 'nothing more'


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
    recorded: Sequence[object], replayed: Sequence[object], rounding: RoundingFilter | None = None
) -> None:
    """Raise `Diverged` at the first serialized output that differs."""
    # Unlike the values, their texts are equal for NaN, and differ for 0.0 and -0.0.
    texts = map(output_text, recorded), map(output_text, replayed)
    for old, new in zip_longest(*texts, fillvalue=_NO_OUTPUT):
        if old != new and not (rounding is not None and rounding.accepts(old, new)):
            raise Diverged('tells', old, new)


def compare_frames(recorded: Sequence[Sent], replayed: Sequence[Sent]) -> None:
    """Raise `Diverged` if the frames differ."""
    if recorded != replayed:
        raise Diverged('sends frames', _frames(recorded), _frames(replayed))


def _frames(frames: Sequence[Sent]) -> str:
    texts = [
        f'#{number} of class {kind} to {to or "all"} ({digest.hex()})'
        for kind, to, number, digest in frames
    ]
    return ', '.join(texts) or 'none'
