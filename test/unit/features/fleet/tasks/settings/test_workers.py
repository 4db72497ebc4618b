"""Tests of `worker` in swarm.yaml: which robots get a nav_worker, and its settings."""

from __future__ import annotations

from typing import Any

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.tasks.worker.works import filled, works_from
from swarm_consensus.simulation.node.simulated import simulated

PICK = 'pick=action:arm/pick:my_interfaces/action/Pick {what: $task, at: [$x, "row $order"]}'


def workers(text: str) -> dict[str, dict[str, Any]]:
    specs = compose(parse_swarm(f'swarm: team\n{text}', '/somewhere/swarm.yaml'))
    return {
        spec.full_name: dict(spec.parameters) for spec in specs if spec.executable == 'nav_worker'
    }


def test_nav_worker_is_launched_per_configured_robot() -> None:
    assert workers('robots: 2\nworker: nav2\n') == {
        '/robot_1/nav_worker': {'robot': 'robot_1'},
        '/robot_2/nav_worker': {'robot': 'robot_2'},
    }
    assert workers('robots: 2\nworker:\n') == workers('robots: 2\nworker: none\n') == {}
    some = workers(
        'worker: {type: nav2, speed: 0.3, rate: 2}\n'
        'robots:\n  - name: a\n    worker: {speed: 0.4}\n  - {name: b, worker: none}\n'
    )
    assert some == {'/a/nav_worker': {'robot': 'a', 'speed': 0.4, 'rate': 2.0}}


def test_simulated_worker_gets_map_frame_and_navigator_settings() -> None:
    swarm = parse_swarm('swarm: team\nrobots: 1\nworker: nav2\n', '/somewhere/swarm.yaml')
    parameters = simulated(swarm)[0].parameters
    assert (parameters['map_frame'], parameters['navigator']) == ('map', 'cmd_vel_in')
    mixed = parse_swarm('swarm: team\nrobots: [a, {name: b, worker: nav2}]\n', '/x/swarm.yaml')
    assert simulated(mixed)[0].parameters['ungated'] == ['a']
    ungated = parse_swarm(
        'swarm: team\nrobots: 1\nworker: nav2\nvelocity_gate: {enabled: false}\n',
        '/somewhere/swarm.yaml',
    )
    assert simulated(ungated)[0].parameters['navigator'] == 'cmd_vel'
    renamed = parse_swarm(
        'swarm: team\nrobots: 1\nworker: nav2\ntopics: {navigate_to_pose: go}\n'
        "simulation: {navigator: ''}\n",
        '/somewhere/swarm.yaml',
    )
    world, _, _, worker = simulated(renamed)
    assert world.parameters['navigator'] == ''
    part = '/_action/send_goal'
    assert (f'/robot_1/navigate_to_pose{part}', f'/robot_1/go{part}') in world.remappings
    assert (f'navigate_to_pose{part}', f'go{part}') in worker.remappings


@pytest.mark.parametrize(
    ('text', 'problem'),
    [
        ('worker: nav3', 'did you mean "nav2"'),
        ('worker: {speed: 0.3}', 'worker has no effect without `type: nav2`'),
        ('worker: {type: nav2, robot: a}', 'it follows from `robots`'),
    ],
)
def test_invalid_worker_setting_is_reported_with_line_number(text: str, problem: str) -> None:
    with pytest.raises(SwarmFileError) as error:
        workers(f'robots: 2\n{text}\n')
    assert ':3: ' in str(error.value) and problem in str(error.value)


def test_work_fields_are_filled_from_task() -> None:
    (work,) = works_from([PICK])
    assert (work.capability, work.title) == ('pick', "the action 'arm/pick'")
    arguments = {'task': 't', 'x': 1.5, 'order': 3}
    assert filled(work.fields, arguments) == {'what': 't', 'at': [1.5, 'row 3']}


@pytest.mark.parametrize(
    ('entries', 'problem'),
    [
        ([PICK, PICK], "duplicate entry for 'pick'"),
        (['a=service:b:c/action/D'], "the type of service 'b' must be written c/srv/D"),
        (['a=topic:b:c/msg/D {x: [}'], 'the fields cannot be read'),
        (['a=topic:b:c/msg/D {x: $tsk}'], "a task has no '$tsk'; did you mean"),
    ],
)
def test_invalid_works_are_rejected(entries: list[str], problem: str) -> None:
    with pytest.raises(ValueError) as error:
        works_from(entries)
    assert problem in str(error.value)
