"""Play a recording, a video, a directory of images or a webcam into robots."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Sequence
from contextlib import ExitStack
import os
from pathlib import Path
import signal
import sys
from typing import TYPE_CHECKING

from swarm_consensus.cli._feed.formats import open_source, require
from swarm_consensus.cli._feed.source import FeedError, FeedSource, SourceMessage
from swarm_consensus.cli._support.live_console import live_console
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.client.cli.arguments import quantity
from swarm_consensus.core.client.cli.printing import escaped

if TYPE_CHECKING:
    from swarm_consensus.cli._feed.player import FeedPlayer
    from swarm_consensus.cli._feed.results import Results

GROUP = 'try'
MANUAL = 'feed.md'

LABELS_SHOWN = 10
# Maximum time for the --model robot to load its model. A failure is reported immediately.
MODEL_WAIT_S = 600.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        'source',
        type=Path,
        help='rosbag2 directory, .mcap or .db3 file, video, image, directory of images, or a '
        'webcam such as /dev/video0',
    )
    who = parser.add_mutually_exclusive_group()
    who.add_argument('--robots', help='comma-separated list of robots to feed (default: all)')
    who.add_argument(
        '--model',
        type=Path,
        metavar='FILE',
        help='start a robot with this ONNX detector, and feed it',
    )
    parser.add_argument(
        '-o',
        '--output',
        type=Path,
        metavar='FILE',
        help='write a video with the boxes of the detector (.mp4, .mkv, .mov or .webm); implies '
        '--every-frame',
    )
    parser.add_argument(
        '--every-frame', action='store_true', help='wait for the detectors, so they skip no image'
    )
    parser.add_argument(
        '--topic',
        action='append',
        default=[],
        metavar='FROM[:=TO]',
        help="select this recorded topic if several match, or publish it on each robot's topic TO; "
        'may be repeated',
    )
    parser.add_argument('--loop', action='store_true', help='repeat the source until Ctrl-C')
    for name, default, unit, metavar, text in (
        ('--rate', 1.0, '', 'FACTOR', 'speed relative to real time'),
        ('--fps', 2.0, 'Hz', 'HZ', 'frame rate of a directory of images'),
        ('--wait', 10.0, 's', 'SECONDS', 'how long to look for robots'),
        ('--timeout', 60.0, 's', 'SECONDS', 'how long a detector may take for one image'),
    ):
        parser.add_argument(
            name,
            type=_positive(unit),
            default=default,
            metavar=metavar,
            help=f'{text} (default: {default:g})',
        )


def _positive(unit: str) -> Callable[[str], float]:
    def read(text: str) -> float:
        number = quantity(unit)(text)
        if not 0.001 <= number <= 1e6:
            raise argparse.ArgumentTypeError(
                f'{text!r} is not a number from 0.001 to 1000000 {unit}'.rstrip()
            )
        return number

    return read


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; the exit code is 0 when finished, 1 on failure, 130 if interrupted."""
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # SIGTERM must also finalize the video and stop the --model robot.
    before = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        _feed(arguments)
    except FeedError as error:
        print('\n'.join(map(escaped, str(error).splitlines())), file=sys.stderr)
        return 1
    finally:
        signal.signal(signal.SIGTERM, before)
    return 0


def _feed(arguments: argparse.Namespace) -> None:
    # Imported late, so that `swarm --help` does not wait for ROS.
    from swarm_consensus.cli._feed.local_robot import LocalRobot
    from swarm_consensus.cli._feed.player import FeedPlayer
    from swarm_consensus.cli._feed.robots import find_consumers, publisher_of
    from swarm_consensus.cli._feed.routes import parse_choices, plan
    from swarm_consensus.cli._feed.session import Session

    source = open_source(arguments.source, arguments.fps)
    choices = parse_choices(arguments.topic, source.streams)
    if arguments.output:
        require('av', 'writing a video')
        from swarm_consensus.cli._feed.video import check_output

        check_output(arguments.output, arguments.source)
    with ExitStack() as stack:
        if arguments.model:
            robot = stack.enter_context(LocalRobot(arguments.model))
            _say(f'starting the robot {robot.name} with {arguments.model}')
            session = stack.enter_context(Session(robot.check))
            consumers = find_consumers(session, [robot.name], MODEL_WAIT_S, _warn)
        else:
            session = stack.enter_context(Session())
            names = [name.strip() for name in (arguments.robots or '').split(',') if name.strip()]
            consumers = find_consumers(session, names, arguments.wait, _warn)
        planned = plan(
            source.streams, consumers, choices, lambda topic: publisher_of(session.node, topic)
        )
        for route in planned.routes:
            _say(f'{route.stream.name} -> {route.topic}')
        for warning in planned.warnings:
            _warn(warning)
        player = FeedPlayer(session, planned, arguments.rate, arguments.timeout, _warn)
        every_frame = arguments.every_frame or arguments.output is not None
        if every_frame and not player.results:
            raise FeedError('--output and --every-frame need a detector; the robots only classify')
        stack.callback(_report, player, every_frame)
        with ExitStack() as videos:
            if arguments.output:
                _open_videos(videos, player.results, arguments)
            player.connect()
            _play(player, source, every_frame, repeat=False)
        if arguments.loop:
            _say('repeating until Ctrl-C')
            _play(player, source, every_frame, repeat=True)
    if player.failures:
        raise FeedError('\n'.join(player.failures.values()))


def _open_videos(
    stack: ExitStack, results: Sequence[Results], arguments: argparse.Namespace
) -> None:
    """Open a video for each detector; it is finalized when the stack closes."""
    from swarm_consensus.cli._feed.video import VideoWriter, check_output

    def finish(each: Results, writer: VideoWriter) -> None:
        each.writer = None
        writer.close()
        if writer.frames:
            _say(f'wrote {writer.path}: {writer.frames} frames')

    for each in results:
        path = arguments.output
        if len(results) > 1:
            path = path.with_stem(path.stem + each.consumer.node.replace('/', '-'))
            check_output(path, arguments.source)
        each.writer = VideoWriter(path)
        stack.callback(finish, each, each.writer)


def _play(player: FeedPlayer, source: FeedSource, every_frame: bool, repeat: bool) -> None:
    from rich import progress
    from rich.table import Column

    console = live_console(sys.stderr)
    found = Column(no_wrap=True, overflow='ellipsis', ratio=1)
    with progress.Progress(
        progress.BarColumn(bar_width=25),
        progress.TaskProgressColumn(),
        progress.TextColumn('{task.completed:.1f} s played'),
        progress.TimeRemainingColumn(),
        progress.TextColumn('{task.description}', markup=False, table_column=found),
        console=console,
        expand=True,
        transient=True,
        disable=not console.is_terminal,
    ) as bar:
        task = bar.add_task('', total=source.duration_ns / SECOND if source.duration_ns else None)

        def advance(item: SourceMessage) -> None:
            newest = escaped(player.results[0].newest) if player.results else ''
            bar.update(task, completed=item.time_ns / SECOND, description=newest)

        player.play(source, every_frame, advance)
        while repeat:
            bar.reset(task)
            player.play(source, every_frame, advance)


def _report(player: FeedPlayer, every_frame: bool) -> None:
    if not player.messages:
        return
    _say(f'played {player.messages} messages')
    for each in player.results:
        counts = [f'{label} in {count}' for label, count in each.labels.most_common(LABELS_SHOWN)]
        if len(each.labels) > LABELS_SHOWN:
            counts.append(f'{len(each.labels) - LABELS_SHOWN} more labels')
        _say(
            f'{each.consumer.node} answered {each.answered} of {each.sent} images, and found '
            f'{", ".join(counts) or "nothing"}'
        )
        if each.dropped:
            _say(
                f'{each.consumer.node} dropped {each.dropped} images as dark, covered, saturated '
                'or frozen (blind_camera: drop)'
            )
    working = (each for each in player.results if each.consumer.node not in player.failures)
    skipped = (each.sent - each.answered - each.dropped for each in working)
    if not every_frame and any(count > 1 for count in skipped):
        _say('to skip no image, use --every-frame or a lower --rate')
    for stage, problem in player.problems.items():
        _warn(f'{stage}: {problem}')


def _say(text: str) -> None:
    print(escaped(text), flush=True)


def _warn(text: str) -> None:
    print(escaped(f'warning: {text}'), file=sys.stderr, flush=True)
