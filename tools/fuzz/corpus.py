"""
The corpus in the repository: one text file for each target, with one input in each line.

A line has the input (zlib, then base64) and, for a regression input, what it once caused.
`python -m fuzz.corpus` runs the seeds and the corpus of all targets, without atheris.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Callable, Iterable
from importlib import import_module
from pathlib import Path
import sys
from types import FrameType
from typing import Any
import zlib

from fuzz.limits import run_limited
from fuzz.targets import NAMES

FOLDER = Path(__file__).with_name('corpus')
# Limits of the inputs that `minimise` keeps for one target.
INPUTS_MAX, BYTES_MAX = 25, 24_000


def line_of(data: bytes, note: str = '') -> str:
    """Return the line for an input."""
    return f'{b64encode(zlib.compress(data, 9)).decode()} {note}'.rstrip()


def read(name: str) -> list[tuple[bytes, str]]:
    """Return the inputs of a target, each with its note."""
    lines = (line.partition(' ') for line in (FOLDER / f'{name}.txt').read_text().splitlines())
    return [(zlib.decompress(b64decode(packed)), note) for packed, _, note in lines]


def _lines_run(run: Callable[[bytes], None], inputs: Iterable[bytes]) -> set[tuple[str, int]]:
    lines: set[tuple[str, int]] = set()

    def trace(frame: FrameType, *_: Any) -> Any:
        lines.add((frame.f_code.co_filename, frame.f_lineno))
        return trace

    sys.settrace(
        lambda frame, *_: trace if '/swarm_consensus/' in frame.f_code.co_filename else None
    )
    try:
        for data in inputs:
            run(data)
    finally:
        sys.settrace(None)
    return lines


def minimise(name: str, found: Iterable[bytes]) -> None:
    """Rewrite a corpus: its regression inputs, and the inputs that add most lines to the seeds."""
    target = import_module(f'fuzz.targets.{name}')
    old = read(name)
    kept = [line_of(data, note) for data, note in old if note]
    covered = _lines_run(target.run, [*target.seeds(), *(data for data, note in old if note)])
    candidates = sorted({*found, *(data for data, note in old if not note)}, key=len)
    adds = {data: _lines_run(target.run, [data]) - covered for data in candidates}
    room = BYTES_MAX
    for _ in range(INPUTS_MAX):
        best = max(adds, key=lambda data: len(adds[data] - covered), default=None)
        if best is None or adds[best] <= covered or (room := room - len(line_of(best))) < 0:
            break
        covered |= adds[best]
        kept.append(line_of(best))
    (FOLDER / f'{name}.txt').write_text(''.join(f'{line}\n' for line in kept))


def check(name: str) -> None:
    """Run the seeds and the corpus of a target; an exception names the input."""
    target = import_module(f'fuzz.targets.{name}')
    for data, note in (*((data, 'seed') for data in target.seeds()), *read(name)):
        try:
            run_limited(target.run, data)
        except BaseException as error:
            error.add_note(f'input of {name}: {line_of(data, note)}')
            raise


if __name__ == '__main__':
    for each in NAMES:
        check(each)
