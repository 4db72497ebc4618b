"""A robot offers every feature, and loads one only when its parameters or a request need it."""

from __future__ import annotations

import asyncio
import json

from swarm_testing import listing_node
from swarm_testing.imports import fleet_runtimes
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.cli.main import main
from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.msg import TaskState

# Loaded by the first request to each feature.
ON_REQUEST = (
    'features.shared_state.node.services',
    'features.shared_state.protocol.replica',
    'features.fleet.tasks.node.services',
    'features.fleet.missions.node.services',
    'features.event_log.node.services',
    'features.event_log.store',
)
# Prefixes of the modules that a robot without features must not load.
BEHAVIOUR = (
    *ON_REQUEST,
    *('inference', 'simulation', 'views', 'client'),
    *('core.client.api', 'core.client.cli', 'core.client.connection', 'core.client.loops'),
    *('core.ros.node.simulated_radio', 'core.ros.simulated_time', 'core.ros.sensor_subscription'),
    *[
        f'features.{name}.{role}'
        for name in 'agreed models mapping.recall mapping.objects shared_state event_log'.split()
        for role in ('protocol', 'runtime', 'store', 'map', 'perception')
    ],
    *[f'features.admin.metrics.{name}' for name in ('node', 'collector', 'server', 'listener')],
    *('features.fleet.schedules.runtime', 'features.fleet.schedules.definition'),
    *[f'features.fleet.search.{name}' for name in ('runtime', 'cells', 'scouting', 'node.sensors')],
    'features.fleet.missions.engine',
    'features.fleet.missions.runtime',
    'features.fleet.tasks.runtime',
    'features.fleet.tasks.protocol.allocation.bidder',
)
# The standby module that holds the shared state's timers, and its settings.
PLACEHOLDERS = {
    f'features.shared_state.{name}'
    for name in ('runtime', 'runtime.standby', 'protocol', 'protocol.config', 'protocol.kinds')
}


def started(processes: ProcessGroup) -> RobotProcesses:
    return start_listing(RobotProcesses(processes, 3, {'event_streams': False}))


def start_listing(robots: RobotProcesses) -> RobotProcesses:
    for robot in robots.names:
        robots.start(robot, module=listing_node.__name__)
    for robot in robots.names:
        robots[robot].wait_for_output('in contact with a quorum')
    return robots


def loaded_by(swarm: RobotProcesses, robot: str) -> list[str]:
    """Stop a robot, and return the names of its loaded modules."""
    assert swarm[robot].interrupt() == 0
    line = swarm[robot].wait_for_output(listing_node.MARK)
    return json.loads(line.partition(listing_node.MARK)[2])


def test_robot_without_features_loads_only_core_and_stop_modules(processes):
    swarm = started(processes)
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        for robot in swarm.names:
            probe.believe(robot, 'dog', probability=0.8)
        probe.wait_for_decision('animal')
        leader = probe.leader()
    for robot in (leader, min(set(swarm.names) - {leader})):
        loaded = loaded_by(swarm, robot)
        assert {'features.stop.node.services', 'features.stop.runtime.feature'} <= set(loaded)
        assert {name for name in loaded if name.startswith(BEHAVIOUR)} <= PLACEHOLDERS


def test_new_swarm_with_its_event_streams_loads_no_runtime_of_the_fleet(processes, tmp_path):
    assert main(['init', str(tmp_path), '--name', 'zoo']) == 0
    swarm = start_listing(RobotProcesses.from_file(processes, tmp_path / 'swarm.yaml'))
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        assert probe.proposed(probe.propose('robot_1', 'mode', 'go')).choice == 'go'
    loaded = loaded_by(swarm, 'robot_1')
    assert {'features.event_log.node.services', 'features.fleet.missions.watches'} <= set(loaded)
    assert fleet_runtimes(loaded) == set()
    assert not {
        'features.fleet.missions.engine.interpreter',
        'features.fleet.missions.node.services',
        'features.fleet.tasks.runtime.feature',
    } & set(loaded)


def test_feature_is_loaded_on_first_request_only_where_needed(processes):
    swarm = started(processes)

    async def use() -> None:
        async with SwarmClient.connect('robot_1') as one, SwarmClient.connect('robot_2') as two:
            assert (await one.shared.put('key', b'1', timeout=WAIT_S)).status is Status.DECIDED
            async with asyncio.timeout(WAIT_S):
                while not (await two.shared.list(timeout=WAIT_S)).items:
                    await asyncio.sleep(0.05)
            assert (await one.tasks.add('sweep', 1.0, 2.0, timeout=WAIT_S)).status is Status.DECIDED
            assert (await one.missions(timeout=WAIT_S)).status is Status.DECIDED
            assert (await one.log.list(timeout=WAIT_S)).status is Status.DECIDED

    with NodeProbe('/robot_3') as probe:
        events = probe.collect(TaskState, 'task_events')
        probe.wait_for(lambda: probe.node.count_publishers('/robot_3/task_events'))
        # A response proves that the robot has discovered the probe too.
        probe.get_parameter('consensus_node', 'robot')
        asyncio.run(use())
        # The task is committed without the third robot, which may lag.
        probe.wait_for(lambda: events)
    assert set(ON_REQUEST) <= set(loaded_by(swarm, 'robot_1'))
    # No request reached the third robot, but it still publishes the task.
    third = loaded_by(swarm, 'robot_3')
    assert 'features.fleet.tasks.node.services' in third
    assert 'features.event_log.store' not in third
