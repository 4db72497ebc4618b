"""The flag `--dashboard` of the simulations and demos."""

from __future__ import annotations

import argparse
import socket
import sys
from typing import TYPE_CHECKING

from swarm_consensus.cli.dashboard import PORT, TOKEN_VARIABLE

if TYPE_CHECKING:
    from swarm_consensus.core.ros.processes.child_process import ProcessCommand

HOST = '127.0.0.1'


def add_dashboard_flag(parser: argparse.ArgumentParser) -> None:
    """Declare the flag."""
    parser.add_argument(
        '--dashboard',
        action='store_true',
        help='show the run in a browser on this machine, and print the address',
    )


def dashboard_port() -> int:
    """Return the dashboard's usual port, or a free one if that is in use."""
    try:
        probe = socket.create_server((HOST, PORT))
    except OSError:
        probe = socket.create_server((HOST, 0))
    with probe:
        return int(probe.getsockname()[1])


def dashboard_command(swarm: str) -> tuple[ProcessCommand, str]:
    """
    Return the command of a dashboard with a new token, and a line with its address.

    The token is passed in the environment, which other users cannot read.
    """
    from swarm_consensus.core.ros.processes.child_process import ProcessCommand
    from swarm_consensus.views.live.access import login_link, new_token

    port = dashboard_port()
    token = new_token()
    words = (sys.executable, '-m', 'swarm_consensus.cli.main', 'dashboard', '--port', str(port))
    command = ProcessCommand('dashboard', '', (*words, '--swarm', swarm), {TOKEN_VARIABLE: token})
    link = login_link(f'http://{HOST}:{port}/', token)
    return command, f'dashboard: {link}'
