"""Tests of the `simulation` section and the nodes started for the embedded simulator."""

from __future__ import annotations

from pathlib import Path

import pytest

from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.node.simulated import simulated, with_tasks_at_objects

FILE = """\
swarm: team
robots:
  - a
  - {name: b, namespace: fleet/b, consensus: {radio: /another}}
consensus: {membership: open}
simulation: {seed: 7, starts: [1, 1, 0, 8, 1, 0], real_time_factor: 2}
subjects:
  sign: {labels: [stop, go]}
"""


def read(content: str = FILE, **arguments: list[str]) -> Swarm:
    return parse_swarm(content, '/somewhere/swarm.yaml', **arguments)  # type: ignore[arg-type]


def test_sim_node_starts_first_and_gets_all_robots_and_namespaces() -> None:
    world, *others = simulated(read(), {'seed': 9})
    assert world.parameters == {
        'robots': ['a', 'b'],
        'namespaces': ['/a', '/fleet/b'],
        'seed': 9,
        'starts': [1.0, 1.0, 0.0, 8.0, 1.0, 0.0],
        'real_time_factor': 2.0,
    }
    assert (world.full_name, world.label) == ('/sim_node', 'sim_node')
    plain = compose(read())
    assert world.environment == middleware.environment(read().network)
    assert [spec.full_name for spec in others] == [spec.full_name for spec in plain]
    for spec, without in zip(others, plain, strict=True):
        # All other parameters match hardware; a `radio` set in the file takes precedence.
        radio = {'a': '/radio_links', 'b': '/another'}[spec.robot]
        assert spec.parameters == {**without.parameters, 'use_sim_time': True, 'radio': radio}


def test_simulation_includes_guests() -> None:
    file = FILE.replace('starts: [1, 1, 0, 8, 1, 0], ', '')
    world, *others = simulated(read(file, guests=['scout']))
    assert world.parameters['robots'] == ['a', 'b', 'scout']
    assert others[-1].parameters['radio'] == '/radio_links'


def test_sim_node_runs_as_separate_process(tmp_path: Path) -> None:
    world, robot, _ = node_commands(simulated(read()), tmp_path)
    assert world.label == 'sim_node' and robot.label == 'a/consensus_node'
    assert world.arguments[1:3] == ('-m', 'swarm_consensus.simulation.node.sim_node')
    assert robot.arguments[1:3] == ('-m', 'swarm_consensus.core.ros.node.consensus_node')


@pytest.mark.parametrize(
    ('simulation', 'why'),
    [
        ('{seeds: 1}', 'simulation.seeds: unknown key; did you mean "seed"?'),
        ('{objects: 99}', 'simulation.objects is 99'),
        ('{robots: [a]}', 'simulation.robots: is not set here; it follows from `robots`'),
    ],
)
def test_invalid_simulation_section_error_names_line(simulation: str, why: str) -> None:
    line = next(line for line in FILE.splitlines() if line.startswith('simulation'))
    with pytest.raises(SwarmFileError) as caught:
        read(FILE.replace(line, f'simulation: {simulation}'))
    assert f'swarm.yaml:6: {why}' in str(caught.value)


def test_simulation_fills_in_missing_object_navigation_settings() -> None:
    own = (
        'inference: [{task: detection, model: package://swarm_consensus/models/'
        'object_detector.onnx, topic: image, places: ground}]\nworker: {type: nav2, speed: 0.3}\n'
    )
    for file, places, speed in ((FILE, 'depth', None), (FILE + own, 'ground', 0.3)):
        world, *others = simulated(with_tasks_at_objects(read(file)))
        assert world.parameters['image_width'] == 320
        assert world.parameters['map_frame'] == 'map'
        nodes = {spec.executable: spec.parameters for spec in others if spec.robot == 'b'}
        assert nodes['consensus_node']['objects'] is True
        assert nodes['inference_node']['places'] == places
        assert nodes['nav_worker'].get('speed') == speed
