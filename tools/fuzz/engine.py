"""
Runs one target under atheris: `python -m fuzz.engine NAME FOLDER [options of libFuzzer]`.

A finding does not end the run. The shortest input for each place in the code is kept in
FOLDER/findings, with its traceback and its line for the corpus.
"""

from __future__ import annotations

from collections.abc import Callable
import gc
from hashlib import sha1
from importlib import import_module
from pathlib import Path
from random import Random
import sys
import traceback
from types import FunctionType

import atheris

from fuzz import corpus
from fuzz.limits import run_limited

INPUT_BYTES_MAX = 16_384
# Share of the mutations that a target makes itself, if it knows the structure of its input.
STRUCTURED_SHARE = 0.8


def place_of(error: BaseException) -> str:
    """Return the type of an error and the innermost line of our code that it passed."""
    ours = [
        frame
        for frame in traceback.extract_tb(error.__traceback__)
        if '/swarm_consensus/' in frame.filename or '/fuzz/targets/' in frame.filename
    ]
    return f'{type(error).__name__}-{Path(ours[-1].filename).stem}-{ours[-1].lineno}'


def instrument_modules_used(run: Callable[[bytes], None], seeds: list[bytes]) -> None:
    """Instrument our modules that the seeds reach. The whole package would take a minute."""
    for data in seeds:
        run(data)  # imports the features, which calls functions that no decoder needs
    files: set[str] = set()
    sys.settrace(lambda frame, *_: files.add(frame.f_code.co_filename))
    for data in seeds:
        run(data)
    sys.settrace(None)
    ours = {file for file in files if '/swarm_consensus/' in file}
    for each in gc.get_objects():
        if type(each) is FunctionType and each.__code__.co_filename in ours:
            atheris.instrument_func(each)


def main(name: str, folder: Path, options: list[str]) -> None:
    """Fuzz until libFuzzer exits the process."""
    shortest: dict[str, int] = {}

    def run(data: bytes) -> None:
        try:
            run_limited(target.run, data)
        except KeyboardInterrupt:
            raise
        except BaseException as error:  # noqa: BLE001
            place = place_of(error)
            if len(data) < shortest.get(place, sys.maxsize):
                shortest[place] = len(data)
                (folder / 'findings' / place).write_bytes(data)
                report = f'{traceback.format_exc()}\n{corpus.line_of(data, place)}\n'
                (folder / 'findings' / f'{place}.txt').write_text(report, errors='replace')

    def mutate(data: bytes, size_max: int, seed: int) -> bytes:
        random = Random(seed)

        def mutate_bytes(part: bytes) -> bytes:
            return bytes(atheris.Mutate(part or b'\0', size_max))

        if hasattr(target, 'mutate') and random.random() < STRUCTURED_SHARE:
            return bytes(target.mutate(data, random, mutate_bytes)[:size_max])
        return mutate_bytes(data)

    target = import_module(f'fuzz.targets.{name}')
    seeds = [*target.seeds(), *(data for data, _ in corpus.read(name))]
    for data in seeds:
        (folder / 'inputs' / sha1(data).hexdigest()).write_bytes(data)
    instrument_modules_used(run, seeds)
    with atheris.instrument_imports(include=['swarm_consensus'], enable_loader_override=False):
        atheris.Setup(
            [sys.argv[0], f'-max_len={INPUT_BYTES_MAX}', '-len_control=100', *options],
            run,
            custom_mutator=mutate,
        )
        atheris.Fuzz()


if __name__ == '__main__':
    main(sys.argv[1], Path(sys.argv[2]), sys.argv[3:])
