"""Runs the swarm of this directory."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
import threading

import pytest
from rclpy.parameter import Parameter
from sensor_msgs.msg import BatteryState
from swarm_testing.monitoring import free_ports
from swarm_testing.nav_robot import Body, FaultyNavigator
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import ready_swarm
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.shift.protocol import log
from swarm_consensus.features.fleet.tasks.worker.nav_worker import NavWorker


@pytest.fixture(scope='package')
def swarm_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The swarm.yaml of the running robots."""
    return tmp_path_factory.mktemp('depot') / 'swarm.yaml'


@pytest.fixture(scope='package')
def metrics_port() -> int:
    """The metrics port of robot_1. The other robots have the next ones."""
    return free_ports(3)


@pytest.fixture(scope='package', autouse=True)
def swarm(swarm_file: Path, metrics_port: int) -> Iterator[RobotProcesses]:
    """The three robots."""
    content = Path(__file__).with_name('swarm.yaml').read_text()
    content += f'metrics: {{first_port: {metrics_port}}}\n'
    with ready_swarm(swarm_file.parent, content) as robots:
        yield robots


@pytest.fixture
def probe(swarm: RobotProcesses) -> Iterator[SwarmProbe]:
    """A plain ROS node that uses the robots' topics and services."""
    with SwarmProbe(swarm.names) as it:
        it.wait_until_ready()
        yield it


@pytest.fixture
def battery_level() -> float | None:
    """The level of the battery of robot_3; None if it has neither a battery nor a charger."""
    return None


@pytest.fixture
def body(
    repository: Path, monkeypatch: pytest.MonkeyPatch, battery_level: float | None
) -> Iterator[Body]:
    """The body of robot_3, which nav_worker drives through a model of Nav2."""
    monkeypatch.setattr(log, 'PERIOD_S', 1)
    parameters = {
        'capabilities': ['wheels'],
        'site_map': str(repository / 'worlds' / 'two_rooms' / 'map.yaml'),
        # A busy machine must not make the pose look old, or the navigator look hung.
        'localization_timeout': 60.0,
        'stuck_timeout': 120.0,
    }
    with NodeProbe('/robot_3') as probe:
        body = Body(probe.node, 'robot_3')
        body.x_m = 2.5
        body.y_m = 2.0
        FaultyNavigator(probe.node, body)
        if battery_level is not None:
            parameters['site_locations'] = [Location('charger', 2.5, 3.5, charger=True).text()]
            battery = probe.publisher(BatteryState, 'battery_state')
            state = BatteryState(percentage=battery_level)
            probe.node.create_timer(0.5, lambda: battery.publish(state))
        worker = NavWorker(
            namespace='/robot_3',
            context=probe.context,
            parameter_overrides=[Parameter(name, value=x) for name, x in parameters.items()],
        )
        probe.add(worker)
        worker.start()
        finished = threading.Event()
        spinner = threading.Thread(target=probe.wait_for, args=(finished.is_set,))
        spinner.start()
        yield body
        finished.set()
        spinner.join()
        probe.wait_for(worker.leave())
        worker.end()
        worker.destroy_node()
