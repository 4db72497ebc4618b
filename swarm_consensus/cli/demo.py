"""Run a demo: robots read handwritten signs while the leader is killed and restarted."""

from __future__ import annotations

import argparse
from importlib.util import find_spec
from pathlib import Path
import signal
import sys
import time

from swarm_consensus.cli._support.dashboard_flag import add_dashboard_flag, dashboard_command
from swarm_consensus.cli._support.live_console import live_console
from swarm_consensus.core.client.cli.arguments import seconds
from swarm_consensus.core.ros.processes.installation import install_command

GROUP = 'try'
# The last lines of the robots' log, which a failed demo prints.
LOG_LINES = 40
HOLD_MAX_S = 3600


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        '--robots', type=int, default=5, help='number of robots, 3 to 20 (default: 5)'
    )
    parser.add_argument(
        '--signs', type=int, default=200, help='number of signs, at least 8 (default: 200)'
    )
    parser.add_argument(
        '--pace', type=seconds, default=0.1, help='seconds between two signs (default: 0.1)'
    )
    parser.add_argument(
        '--hold',
        type=seconds,
        default=3.0,
        help='seconds for which each sign stays in front of the live cameras (default: 3)',
    )
    add_dashboard_flag(parser)
    parser.add_argument('--seed', type=int, default=1, help='random seed (default: 1)')
    parser.add_argument(
        '--output',
        type=Path,
        default=Path('build/demo'),
        help='directory for the model, swarm.yaml, logs and plot (default: build/demo)',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; return 0 only if the logs are equal and complete, and the live part passed."""
    if not 3 <= arguments.robots <= 20 or arguments.signs < 8 or arguments.pace < 0:
        print('the demo takes 3 to 20 robots, 8 or more signs, and no negative pace',
              file=sys.stderr)  # fmt: skip
        return 2
    if not 0 <= arguments.hold <= HOLD_MAX_S:
        print(f'--hold must be between 0 and {HOLD_MAX_S} s', file=sys.stderr)
        return 2
    # Importing these packages would delay the first decision by seconds.
    for package in ('matplotlib', 'sklearn', 'threadpoolctl'):
        if find_spec(package) is None:
            hint = install_command('matplotlib', 'scikit-learn', 'threadpoolctl')
            print(f'{package} is missing: {hint}', file=sys.stderr)
            return 2

    from swarm_consensus.examples.demo.display import Display
    from swarm_consensus.examples.demo.report import plot, table
    from swarm_consensus.examples.demo.show import SWARM, DemoOptions, perform

    programs = []
    if arguments.dashboard:
        command, address = dashboard_command(SWARM)
        programs.append(command)
        print(address, flush=True)

    # Turn SIGTERM into SystemExit, so that the context managers stop the child processes.
    before = signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    began = time.monotonic()
    console = live_console(sys.stdout)
    options = DemoOptions(
        robots=arguments.robots,
        signs=arguments.signs,
        pace=arguments.pace,
        seed=arguments.seed,
        output=arguments.output.resolve(),
        programs=tuple(programs),
        hold_s=arguments.hold,
    )
    try:
        with Display(console) as display:
            outcome = perform(options, display.say, display.watch)
    except RuntimeError as error:
        log = (options.output / 'robots.log').read_text(encoding='utf-8').splitlines()
        print(*log[-LOG_LINES:], f'the demo failed: {error}', sep='\n', file=sys.stderr)
        return 1
    finally:
        signal.signal(signal.SIGTERM, before)
    picture = options.output / 'demo.png'
    plot(outcome, picture)
    console.print(table(outcome))
    console.print(f'plot: {picture}', highlight=False, soft_wrap=True)
    for fault in outcome.faults:
        console.print(f'FAULT: {fault}', highlight=False, style='red')
    if not outcome.faults:
        console.print(
            f'all {len(outcome.score.robots)} robots hold the same log, nothing that was decided '
            f'is lost ({time.monotonic() - began:.0f} s)',
            highlight=False,
        )
    return 1 if outcome.faults else 0
