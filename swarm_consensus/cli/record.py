"""Record what the robots publish into an MCAP file, for Foxglove and ros2 bag."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable
import os
from pathlib import Path
import signal
import sys
import threading
from typing import TYPE_CHECKING

from swarm_consensus.core.base.private_files import make_private_folder
from swarm_consensus.core.client.cli.arguments import seconds
from swarm_consensus.core.client.cli.asking import add_file_arguments
from swarm_consensus.core.ros.processes.installation import install_command

if TYPE_CHECKING:
    from swarm_consensus.core.loop.values.events import FrameArrived

GROUP = 'watch'
MANUAL = 'views.md#recordings'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_file_arguments(parser, positional=True)
    what = parser.add_mutually_exclusive_group(required=True)
    what.add_argument('-o', '--output', type=Path, help='output .mcap file, which must not exist')
    what.add_argument(
        '--mend',
        type=Path,
        metavar='FILE',
        help='instead of recording, repair a file truncated by a power failure',
    )
    parser.add_argument(
        '--seconds',
        type=seconds,
        default=0.0,
        help='duration of the recording; 0 records until Ctrl-C',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    try:
        import mcap  # noqa: F401
    except ImportError:
        print(f'record needs mcap: {install_command("mcap")}', file=sys.stderr)
        return 2
    if arguments.mend is not None:
        return _mend(arguments.mend)
    swarm = arguments.described
    if swarm is None or (swarm.network.link == 'shared' and not swarm.keys_folder):
        return _record(arguments, None)
    from swarm_consensus.cli._support.link_frames import LinkFrames, collecting

    try:
        frames = LinkFrames(swarm, arguments.station)
    except ValueError as error:
        print(error, file=sys.stderr)
        return 1
    with collecting(frames) as of_link:
        return _record(arguments, of_link)


def _record(
    arguments: argparse.Namespace, of_link: Callable[[], Iterable[tuple[int, FrameArrived]]] | None
) -> int:
    from swarm_consensus.cli.echo import Lanes, describe
    from swarm_consensus.core.client.cli.silence import warn_of_silence
    from swarm_consensus.views.live.bag import Bag, record

    stop = threading.Event()
    # Also stop cleanly when the terminal closes, e.g. after a lost SSH connection.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: stop.set())
    path = arguments.output
    if path.is_dir():
        print(
            f'{path} is a directory; name a new file, such as {path / "run.mcap"}', file=sys.stderr
        )
        return 1
    try:
        make_private_folder(path.parent)
        bag = Bag(path)
    except FileExistsError:
        print(f'{path}: File exists, and is not overwritten; name a new one', file=sys.stderr)
        return 1
    except OSError as error:
        print(error, file=sys.stderr)
        return 1
    timer = threading.Timer(arguments.seconds, stop.set)
    timer.daemon = True
    if arguments.seconds > 0:
        timer.start()
    print(f'recording into {path}', file=sys.stderr, flush=True)
    silence = warn_of_silence(lambda: bag.topics, 'a swarm_status topic', arguments.described)
    problem = None
    lanes: Lanes = {}
    try:
        record(
            bag,
            stop,
            lambda frame: describe(frame.header, frame.batch, frame.signature, lanes),
            of_link,
        )
    except OSError as error:
        problem = error
    finally:
        timer.cancel()
        silence.cancel()
        try:
            bag.close()
        except OSError as error:
            problem = problem or error
    print(f'{bag.kept} messages on {bag.topics} topics')
    if problem is not None:
        print(f'{path}: the recording has ended: {problem}; the file can be read', file=sys.stderr)
        return 1
    return 0


def _mend(path: Path) -> int:
    from swarm_consensus.core.loop.recording.mending import mend

    try:
        rest = mend(path)
    except (ValueError, OSError) as error:
        print(error, file=sys.stderr)
        return 1
    if rest is None:
        print(f'{path} is complete and was not changed')
    else:
        print(f'{path} was repaired; {rest.stat().st_size} trailing bytes were moved to {rest}')
    return 0
