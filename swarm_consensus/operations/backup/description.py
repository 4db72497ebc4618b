"""The text that describes an archive."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from swarm_consensus.operations.backup.archive import Archive

# Exit code for an archive that lacks robots, or for a new one that has damaged files.
INCOMPLETE = 3


def describe(archive: Archive, damaged: Sequence[str]) -> Iterator[str]:
    """Yield the lines of the description; `damaged` is the result of `damaged_files`."""
    index, state = archive.index, archive.state()
    yield f'backup of swarm {index.swarm}, taken at {index.created}'
    yield f'{_size(archive.size)}, SHA-256 {archive.checksum}'
    yield (
        f'replicated state up to log entry {state.index}, from {archive.robots[0]}: '
        f'{len(state.keyvalue)} keys, {len(state.keyvalue.leases)} leases, '
        f'{len(state.ledger.in_force)} subjects, {len(state.tasks.records())} tasks, '
        f'{len(state.missions)} missions'
    )
    for robot in sorted(archive.robots):
        files = [f'{name} {_size(size)}' for name, size in sorted(archive.files(robot).items())]
        yield f'{robot}: {", ".join([f"{len(archive.records(robot))} records", *files])}'
    for robot, reason in index.missing.items():
        yield f'{robot}: MISSING: {reason}'
    for line in damaged:
        yield f'DAMAGED: {line}'
    if index.missing:
        yield (
            'INCOMPLETE: it lacks the streams, memories and objects of the missing robots, and '
            'whatever else they had not passed on to another robot'
        )
    elif not damaged:
        yield 'complete'


def _size(size: int) -> str:
    return f'{size / 1e6:.1f} MB' if size >= 1e6 else f'{size / 1e3:.1f} kB'
