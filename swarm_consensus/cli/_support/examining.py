"""Runs the doctor's examinations for `swarm doctor` and `swarm report`."""

from __future__ import annotations

import argparse
import os
import time
from typing import TYPE_CHECKING

from swarm_consensus.core.client.cli.arguments import seconds
from swarm_consensus.core.client.cli.asking import add_file_arguments, add_swarm_argument

if TYPE_CHECKING:
    from swarm_consensus.operations.doctor.diagnosis import Diagnosis

# With the start and the end of the process, a command takes at most 15 s.
TIMEOUT_S = 11.0
# A busy machine starts slowly. It gets this share of the timeout to listen, even if that is late.
LISTEN_SHARE = 0.75


def add_examining_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments that select the swarm; `arguments.shell` is the user's environment."""
    add_file_arguments(parser, positional=True)
    add_swarm_argument(parser)
    parser.add_argument(
        '--timeout',
        type=seconds,
        default=TIMEOUT_S,
        help='how long to wait for robots, in seconds (default: %(default)s)',
    )
    parser.set_defaults(waits_for_station=False, began_s=time.monotonic(), shell=dict(os.environ))


def examine(arguments: argparse.Namespace) -> Diagnosis:
    """Examine the swarm that the arguments select."""
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `--help` does not wait for ROS.
    from swarm_consensus.operations.doctor.diagnosis import diagnose
    from swarm_consensus.operations.doctor.observation import observe

    timeout_s = arguments.timeout
    deadline_s = max(arguments.began_s + timeout_s, time.monotonic() + LISTEN_SHARE * timeout_s)
    own_domain = next(iter(arguments.domains[1:]), None)
    observation = observe(arguments.described, arguments.swarm, deadline_s, own_domain)
    return diagnose(arguments.described, observation, arguments.shell)
