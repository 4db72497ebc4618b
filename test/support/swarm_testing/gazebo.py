"""A real Gazebo for tests."""

from __future__ import annotations

import os
import re
import subprocess
import sys

import pytest

from swarm_consensus.simulation.gazebo import installation
from swarm_testing.patience import WAIT_S


def require():
    """Return the Gazebo installation; if it is missing, skip the test (fail with CI=true)."""
    try:
        return installation.find()
    except installation.NotInstalledError as error:
        (pytest.fail if os.environ.get('CI') == 'true' else pytest.skip)(str(error))


def start(processes, *arguments):
    """Start `swarm sim --gazebo`."""
    require()
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim', '--gazebo']
    return processes.start([*command, *map(str, arguments)], 'swarm sim')


def gz(*arguments, run=None):
    """Run the `gz` tool and return its output; with `run`, against that simulation."""
    gazebo = require()
    network = dict(re.findall(r'(GZ_\w+)=(\S+)', run.output)) if run else {}
    return subprocess.check_output(
        [gazebo.prefix / 'bin' / 'gz', *arguments],
        env=os.environ | gazebo.environment | network,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=WAIT_S,
    )


def pids(run, label):
    """Return all process IDs that one program of a simulation has had."""
    return [int(each) for each in re.findall(rf'\| {label} started, process (\d+)', run.output)]
