"""Tests of `velocity_gate` in swarm.yaml: which robots have a gate, and its settings."""

from __future__ import annotations

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.stop.checks import SCHEMA
from swarm_consensus.simulation.node.simulated import simulated


def gates(text: str) -> dict[str, dict[str, object]]:
    specs = compose(parse_swarm(f'swarm: team\n{text}', '/somewhere/swarm.yaml'))
    return {s.full_name: dict(s.parameters) for s in specs if s.executable == 'velocity_gate'}


def test_gate_is_launched_only_where_configured() -> None:
    assert gates('robots: 2\n') == {}
    some = gates(
        'velocity_gate: {enabled: true, silence: 2 s}\n'
        'robots:\n  - name: a\n    velocity_gate: {silence: 0}\n  - b\n'
        '  - {name: c, velocity_gate: {enabled: false}}\n'
    )
    assert some == {'/a/velocity_gate': {'silence': 0.0}, '/b/velocity_gate': {'silence': 2.0}}


@pytest.mark.parametrize(
    'driven',
    [
        'worker: nav2',
        'site: {map: map.yaml, right_of_way: true}',
        "consensus: {activities: ['go=action:navigate_to_pose:nav2_msgs/action/NavigateToPose']}",
    ],
)
def test_gate_is_on_wherever_the_package_drives(driven: str) -> None:
    robots = 'robots: [a, {name: b, velocity_gate: {enabled: false}}]'
    found = gates(f'{driven}\n{robots}\nvelocity_gate: {{silence: 2 s}}\n')
    assert found.keys() == {'/a/velocity_gate'} and found['/a/velocity_gate']['silence'] == 2.0
    assert gates(f'{driven}\nrobots: 2\nvelocity_gate: {{enabled: false}}\n') == {}


def test_gate_follows_the_worker_of_each_robot_and_guest() -> None:
    text = 'worker: nav2\nconsensus: {membership: open}\nrobots: [a, {name: b, worker: none}]\n'
    assert gates(text).keys() == {'/a/velocity_gate'}
    swarm = parse_swarm(f'swarm: team\n{text}', '/somewhere/swarm.yaml', guests=['c'])
    assert swarm.guests[0].gate == {}


def test_gate_settings_without_enabled_are_rejected() -> None:
    with pytest.raises(SwarmFileError, match='velocity_gate has no effect without `enabled: true`'):
        gates('robots: 2\nvelocity_gate: {silence: 2 s}\n')


def test_gate_uses_twist_messages_in_simulation() -> None:
    text = 'swarm: team\nrobots: 1\nvelocity_gate: {enabled: true, message: twist_stamped}\n'
    specs = simulated(parse_swarm(text, '/somewhere/swarm.yaml'))
    [gate] = [dict(s.parameters) for s in specs if s.executable == 'velocity_gate']
    assert gate['message'] == 'twist'


def test_right_of_way_reaches_each_gate_and_warns_of_robots_without_one() -> None:
    site = 'site: {map: map.yaml, right_of_way: true}\n'
    text = (
        'robots:\n  - {name: a, velocity_gate: {enabled: false}}\n'
        '  - {name: b, velocity_gate: {enabled: true, deceleration: 0.5}}\n'
    )
    assert gates(site + text) == {'/b/velocity_gate': {'deceleration': 0.5, 'right_of_way': True}}
    for given, warnings in (
        (site + text, 1),
        (text, 0),
        (site + 'robots: 2\nvelocity_gate: {enabled: true}\n', 0),
    ):
        lines = list(SCHEMA.summary(parse_swarm(f'swarm: team\n{given}', '/somewhere/swarm.yaml')))
        assert ['nothing stops a from' in each for each in lines] == [True] * warnings
    with pytest.raises(SwarmFileError, match='site.right_of_way'):
        gates('robots: 2\nvelocity_gate: {enabled: true, right_of_way: false}\n')


@pytest.mark.parametrize(
    ('common', 'error'),
    [
        ('consensus: {stationary: true}', 'must be set for each member'),
        ('velocity_gate: {enabled: true}', 'desk is stationary.*velocity_gate'),
        ('worker: nav2', 'desk is stationary.*worker: none'),
        ('site: {map: map.yaml, right_of_way: true}', 'desk is stationary.*route_driver'),
    ],
)
def test_member_that_may_drive_cannot_be_stationary(common: str, error: str) -> None:
    with pytest.raises(SwarmFileError, match=error):
        gates(common + '\nrobots: [a, {name: desk, consensus: {stationary: true}}]\n')


def test_stationary_member_needs_no_gate() -> None:
    swarm = parse_swarm(
        'swarm: team\nsite: {map: map.yaml, right_of_way: true}\nrobots:\n'
        '  - {name: a, velocity_gate: {enabled: true}}\n'
        '  - {name: desk, consensus: {stationary: true}, route_driver: {enabled: false}}\n',
        '/somewhere/swarm.yaml',
    )
    assert not list(SCHEMA.summary(swarm))
    stationary = [spec.full_name for spec in compose(swarm) if spec.parameters.get('stationary')]
    assert stationary == ['/desk/consensus_node']
