"""The fleet's state keeps the stored layout, and needs no runtime of the fleet."""

from __future__ import annotations

from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.imports import fleet_runtimes

from swarm_consensus.cli.main import main
from swarm_consensus.core.log.state.commands import REPLICATED_TYPES

# Prints the modules after a decision, and again after a task was added. `VirtualSwarm` would
# import the engine of missions itself.
PROGRAM = """
import sys
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.decide.beliefs.messages import ProposeRequest
from swarm_consensus.simulation.world import World

specs = compose(load_swarm(sys.argv[1]))
world = World(1, [robot_from(with_defaults(spec.parameters))[0] for spec in specs])
world.run(world.now_ns + 5 * 10**9)
world.put('robot_1', ProposeRequest(1, 'target', 'go', b'', 0, '', 10**9))
world.run(world.now_ns + 5 * 10**9)
assert 'target' in world.runtime('robot_2').state.ledger.in_force
print(*sys.modules)

from swarm_consensus.features.fleet.tasks.messages import TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask

world.put('robot_1', TaskRequest(99, AddTask(Task('dig', 1.0, 2.0)), '', 10**9))
world.run(world.now_ns + 10**9)
assert 'dig' in world.runtime('robot_2').state.tasks.live
print(*sys.modules)
"""


def test_snapshots_list_the_replicated_types_in_the_stored_order() -> None:
    stored = [16, 17, 18, 22, 19, 20, 21, 23, 24, 25]
    assert [number for number in REPLICATED_TYPES if number in stored] == stored


@pytest.mark.slow
def test_new_swarm_imports_a_runtime_of_the_fleet_only_on_request(tmp_path: Path) -> None:
    assert main(['init', str(tmp_path), '--name', 'zoo']) == 0
    command = [sys.executable, '-c', PROGRAM, tmp_path / 'swarm.yaml']
    printed = subprocess.check_output(command, text=True)
    deciding, working = printed.splitlines()
    assert fleet_runtimes(deciding.split()) == set()
    assert fleet_runtimes(working.split()) == {'tasks'}
