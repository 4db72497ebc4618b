"""Run a demo: robots keep a formation round a moving target, through two faults."""

from __future__ import annotations

import argparse
from functools import partial
from pathlib import Path
import signal
import sys

from swarm_consensus.cli._support.dashboard_flag import add_dashboard_flag, dashboard_command
from swarm_consensus.core.client.cli.arguments import seconds

GROUP = 'try'
MANUAL = 'numbers.md#a-formation-round-a-moving-target'
# A shorter run would end before the effects of the kill can be judged.
SECONDS_MIN = 8
SECONDS_MAX = 3600
SPEED_MAX_MPS = 10


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        '--seconds', type=seconds, default=30.0, help='how long the target moves (default: 30)'
    )
    parser.add_argument(
        '--speed', type=float, default=0.3, help='of the target, m/s (default: 0.3)'
    )
    parser.add_argument('--animation', type=Path, help='record this GIF')
    add_dashboard_flag(parser)
    parser.add_argument('--seed', type=int, default=1, help='seed of the noise (default: 1)')
    parser.add_argument(
        '--output',
        type=Path,
        default=Path('build/demo-formation'),
        help='directory for swarm.yaml and the logs (default: build/demo-formation)',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; return 0 only if the formation held, and the killed robot stopped."""
    if not SECONDS_MIN <= arguments.seconds <= SECONDS_MAX:
        print(f'--seconds must be between {SECONDS_MIN} and {SECONDS_MAX}', file=sys.stderr)
        return 2
    if not 0 <= arguments.speed <= SPEED_MAX_MPS:
        print(f'--speed must be between 0 and {SPEED_MAX_MPS} m/s', file=sys.stderr)
        return 2

    from swarm_consensus.examples.demo.formation.animation import save_animation
    from swarm_consensus.examples.demo.formation.run import (
        LOG_FILE,
        SWARM,
        FormationOptions,
        perform,
    )
    from swarm_consensus.examples.demo.formation.score import score

    say = partial(print, flush=True)
    programs = []
    if arguments.dashboard:
        command, address = dashboard_command(SWARM)
        programs.append(command)
        say(address)
    options = FormationOptions(
        seconds=arguments.seconds,
        speed_mps=arguments.speed,
        seed=arguments.seed,
        output=arguments.output.resolve(),
        programs=tuple(programs),
    )
    # Turn SIGTERM into SystemExit, so that the context managers stop the child processes.
    before = signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        forming_up, following = perform(options, say)
        result = score(following)
        verdict = [f'FAULT: {fault}' for fault in result.faults] or ['the formation held']
        say('', *result.lines, *verdict, sep='\n')
        if arguments.animation:
            save_animation([*forming_up, *following], arguments.animation)
            say(f'animation: {arguments.animation}')
    except RuntimeError as error:
        print(f'the demo failed: {error}; see {options.output / LOG_FILE}', file=sys.stderr)
        return 1
    except OSError as error:
        print(f'the demo failed: {error}', file=sys.stderr)
        return 1
    finally:
        signal.signal(signal.SIGTERM, before)
    return 1 if result.faults else 0
