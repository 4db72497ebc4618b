"""Replay robot recordings, or explain a mission from the event log."""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Sequence
import os
from pathlib import Path
import sys
from typing import TYPE_CHECKING

from swarm_consensus.cli._feed.formats import format_of
from swarm_consensus.cli._feed.signatures import is_mcap
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.ros.processes.installation import install_command

if TYPE_CHECKING:
    from swarm_consensus.core.loop.recording.comparer import Divergence
    from swarm_consensus.core.loop.recording.content import RecordedDecision
    from swarm_consensus.core.loop.recording.origin import RecordingOrigin
    from swarm_consensus.core.loop.recording.replay import ReplayResult

GROUP = 'develop'
MANUAL = 'views.md#replay-a-robot'

SHOWN_CHARACTERS_MAX = 1_000
# Characters shown before the first difference.
CONTEXT_CHARACTERS = 100


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        'file', nargs='+', type=Path, help="a robot's recording, or a directory of recordings"
    )
    parser.add_argument(
        '--mission',
        metavar='NAME',
        help="explain this mission's decisions and their evidence; pass the robots' directories "
        'instead of recordings',
    )
    parser.add_argument(
        '--keys', type=file_name, help="directory with the robot's keys, if they have moved"
    )
    parser.add_argument('--quiet', action='store_true', help='do not print the decisions')


def describe(found: ReplayResult, quiet: bool = False) -> list[str]:
    """Return the result of a replay as lines of text."""
    lines = [
        f'{found.robot}, boot {found.incarnation}: {found.calls} calls in {found.seconds:.1f} s'
        f'{"" if found.whole or found.divergence or found.damage else ", cut off"}, '
        f'{found.frames} frames, '
        f'{len(found.decisions)} decisions'
    ]
    if not quiet:
        lines += _decision_lines(found.decisions)
        if found.extracted:
            from swarm_consensus.features.mapping.objects.cli.replay import last_map

            lines += ['  its final object map:', *last_map(found.extracted)]
    if found.other_origin is not None:
        damage = [f'  DAMAGED after that: {found.damage}'] if found.damage else []
        return [*lines, *damage, *_origin_lines(found.other_origin)]
    if found.rounding is not None:
        lines.append(
            f'  {found.rounding.results} results differ only by rounding, as between processors: '
            f'by at most {found.rounding.error_max:.2g}'
        )
    verdict = 'the replay is ' + ('otherwise the same' if found.rounding else 'identical')
    if found.damage:
        return [
            *lines,
            f'  DAMAGED {found.seconds:.3f} s after the beginning; {verdict} up to there:',
            f'    {found.damage}',
        ]
    if found.divergence is None:
        return [*lines, f'  {verdict}, to the last frame']
    return [*lines, *_difference_lines(found.divergence), *_platform_lines(found)]


def _origin_lines(origin: RecordingOrigin) -> Iterator[str]:
    from swarm_consensus.core.loop.recording.origin import this_origin

    yield '  READ, NOT RUN AGAIN: only the code that recorded it can replay it'
    yield f'  recorded by {_origin_text(origin)}; this is {_origin_text(this_origin())}'


def _origin_text(origin: RecordingOrigin) -> str:
    if not origin.source:
        return 'version 0.6.0 or older'
    return f'version {origin.version or "unknown"} with source hash {origin.source}'


def _platform_lines(found: ReplayResult) -> Iterator[str]:
    from swarm_consensus.core.loop.recording.rounded import this_platform

    is_foreign = found.platform not in ('', this_platform())
    if is_foreign:
        yield f'  recorded on {found.platform}, replayed on {this_platform()}'
    if is_foreign or found.rounding:
        yield '  rounding can tip a close comparison; to rule that out, replay on the robot'


def _decision_lines(decisions: Sequence[RecordedDecision]) -> list[str]:
    return [
        f'  {each.subject} = {each.choice!r}, {each.status}, {each.level.lower()}'
        f'{f" at {each.index}" if each.index else ""}'
        for each in decisions
    ]


def _difference_lines(other: Divergence) -> list[str]:
    begin = len(os.path.commonprefix([other.recorded, other.replayed])) - CONTEXT_CHARACTERS
    shown = slice(max(0, begin), max(0, begin) + SHOWN_CHARACTERS_MAX)
    cut = '... ' if begin > 0 else ''
    return [
        f'  NOT THE SAME at call {other.call}, {other.seconds:.3f} s after the beginning, '
        f'where it {other.what}:',
        f'    recorded: {cut}{other.recorded[shown]}',
        f'    replayed: {cut}{other.replayed[shown]}',
    ]


def _files(paths: Sequence[Path]) -> Iterator[Path]:
    for path in paths:
        # Yield an empty directory itself, so that it is reported as not a recording.
        listed = path.is_dir() and not (path / 'metadata.yaml').exists()
        yield from (sorted(path.glob('*.[mM][cC][aA][pP]')) if listed else ()) or (path,)


def _refuse_sensor_data(path: Path) -> None:
    """Raise ValueError for `swarm feed` input, except MCAP files, which differ only in content."""
    may_be_journal = path.suffix.lower() == '.mcap' or is_mcap(path)
    found = format_of(path) if path.exists() and not may_be_journal else None
    if found is not None:
        raise ValueError(
            f'{path}: this is {found.value}, not the recording of a robot. To play it into robots, '
            f'use `swarm feed {path}`'
        )


def _explain(folders: Sequence[Path], mission: str) -> int:
    from swarm_consensus.features.event_log.cli.mission_replay import Streams, explain

    problems: list[str] = []
    try:
        streams = Streams(folders)
        problems = streams.problems
        for line in explain(streams, mission):
            print(escaped(line))
    except ValueError as error:
        problems.append(str(error))
    for problem in problems:
        print(escaped(problem), file=sys.stderr)
    return 2 if problems else 0


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; return 0 if the same, 1 if different, 2 for a damaged or invalid file."""
    if arguments.mission is not None:
        return _explain(arguments.file, arguments.mission)
    try:
        import mcap  # noqa: F401
    except ImportError:
        print(f'replay needs mcap: {install_command("mcap")}', file=sys.stderr)
        return 2
    from swarm_consensus.core.loop.recording.replay import replay
    from swarm_consensus.core.loop.recording.rounded import RoundingFilter
    from swarm_consensus.core.radio.wire.errors import KeysError
    from swarm_consensus.core.ros.node.recording import runtime_factory
    from swarm_consensus.features.mapping.objects.cli.replay import pages_in

    worst = 0
    for path in _files(arguments.file):
        try:
            _refuse_sensor_data(path)
            found = replay(
                path,
                lambda begun: runtime_factory(begun, arguments.keys),
                pages_in,
                rounding=RoundingFilter(),
            )
        except (ValueError, KeysError, OSError) as error:
            text = str(error)
            print(text if str(path) in text else f'{path}: {text}', file=sys.stderr)
            worst = 2
            continue
        print('\n'.join(map(escaped, describe(found, arguments.quiet))))
        differs = any((found.other_origin, found.divergence))
        worst = max(worst, 2 if found.damage else int(differs))
    return worst
