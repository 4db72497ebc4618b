"""The check of Nav2's inputs, in virtual time, on the subscriptions of Jazzy's nodes."""

from dataclasses import replace
import random

import pytest
from swarm_testing.finding_codes import produces

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.fleet.driving.inputs import topics
from swarm_consensus.features.fleet.driving.inputs.check import InputCheck, ObservedNode
from swarm_consensus.features.fleet.driving.inputs.report import InputState
from swarm_consensus.features.fleet.driving.inputs.topics import (
    InputMatch,
    NavigatorKind,
    NodeInput,
)
from swarm_consensus.operations.doctor.nav2 import awaits_inputs, examine_nav2
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.views.symptoms import without_symptoms

COSTMAP = topics.LOCAL_COSTMAP
MONITOR = topics.COLLISION_MONITOR
INPUTS = {
    'costmap': NodeInput(COSTMAP, '/r/scan', topics.SCAN),
    'monitor': NodeInput(MONITOR, '/r/scan', topics.SCAN),
    'shape': NodeInput(MONITOR, '/r/local_costmap/published_footprint', topics.SHAPE),
    'smoothed': NodeInput(MONITOR, '/r/cmd_vel_smoothed', topics.VELOCITIES[0]),
    'amcl': NodeInput(topics.AMCL, '/r/scan', topics.SCAN),
    'map': NodeInput(topics.AMCL, '/r/map', topics.MAP),
    'odometry': NodeInput(topics.GATE, '/r/odom', topics.ODOMETRY),
    'velocity': NodeInput(topics.GATE, '/r/cmd_vel_in', topics.VELOCITIES[0]),
}


class Robot:
    def __init__(self, unchecked=()):
        self.check = InputCheck('/r', 2 * SECOND, unchecked)
        self.now_ns = 0
        self.navigator = NavigatorKind.NAV2
        self.inputs = dict(INPUTS)
        self.silent = set()
        self.parameters = {
            COSTMAP: {
                'plugins': ['voxel'],
                'voxel.plugin': 'nav2_costmap_2d::VoxelLayer',
                'voxel.observation_sources': 'scan',
                'voxel.scan.topic': '/r/scan',
            },
            MONITOR: {'scan.topic': 'scan'},
            topics.AMCL: {'scan_topic': 'scan'},
            topics.GATE: None,
        }

    def change(self, name, match=InputMatch.NO_PUBLISHER, **fields):
        self.inputs[name] = replace(self.inputs[name], match=match, **fields)

    def run(self, seconds, available=True, at_dock=False):
        """Return the distinct codes of the refusals in order; None means that it may drive."""
        navigator = self.navigator if available else NavigatorKind.UNAVAILABLE
        codes = []
        for _ in range(round(2 * seconds)):
            self.now_ns += SECOND // 2
            nodes = {
                name: ObservedNode([x for x in self.inputs.values() if x.node == name], values)
                for name, values in self.parameters.items()
            }
            received = self.check.streams(nodes).keys() - self.silent
            self.report = self.check.poll(
                self.now_ns, nodes, received, navigator=navigator, at_dock=at_dock
            )
            refusal = self.report.refusal(by_odometry=False)
            codes.append(refusal and refusal.code)
        return list(dict.fromkeys(codes))


def test_healthy_robot_drives_and_nothing_is_left_unchecked():
    robot = Robot()
    assert robot.run(2) == [None]
    assert (robot.report.state, robot.report.unchecked) == (InputState.LIVE, ())


@pytest.mark.parametrize('name', INPUTS)
@pytest.mark.parametrize(
    'match', [InputMatch.NO_PUBLISHER, InputMatch.OTHER_TYPE, InputMatch.OTHER_QOS]
)
def test_robot_with_an_unmatched_input_never_drives_not_even_from_a_dock(name, match):
    robot = Robot()
    robot.change(name, match)
    assert robot.run(10, at_dock=True) == ['starting', 'nav2_blind']
    (finding,) = robot.report.findings
    assert f'{INPUTS[name].node.split("/")[0]} reads {INPUTS[name].topic}' in finding.text


@produces('nav2-input-dead')
def test_finding_names_the_value_to_set_and_replaces_its_symptoms():
    robot = Robot()
    robot.change('costmap', topic='/scan', candidate='/r/scan')
    robot.run(6)
    assert robot.report.findings[0].fix == 'remap that topic of local_costmap to /r/scan'
    robot.parameters[COSTMAP]['voxel.scan.topic'] = '/scan'
    robot.run(1)
    (finding,) = robot.report.findings
    assert finding.fix == 'set voxel.scan.topic of local_costmap to /r/scan'
    pause = Finding('worker-paused', f'the worker is paused: {robot.report.text}')
    other = Finding('worker-paused', 'the worker is paused: it has no battery level')
    found = [replace(each, robots=('r',)) for each in (finding, pause, other)]
    assert list(without_symptoms(found)) == [found[0], found[2]]


def test_silent_lidar_is_one_finding_except_at_a_dock():
    robot = Robot()
    robot.run(2)
    robot.silent = {'/r/scan'}
    assert robot.run(2, at_dock=True) == [None, 'sensors_off']
    assert not robot.report.findings
    assert robot.run(1) == ['nav2_blind']
    (finding,) = robot.report.findings
    assert finding.text.startswith('local_costmap, collision_monitor, amcl read /r/scan')
    robot.silent = {'/r/odom'}
    assert robot.run(2, at_dock=True) == [None, 'nav2_blind']


def test_stall_of_the_checking_process_is_no_silence():
    robot = Robot()
    robot.run(2)
    robot.now_ns += 60 * SECOND
    robot.silent = {'/r/scan'}
    assert robot.run(1) == [None]


@pytest.mark.parametrize('entry', ['points', '/r/points', 'collision_monitor'])
def test_sensor_that_is_absent_on_purpose_is_listed_as_unchecked(entry):
    robot = Robot([entry])
    robot.change('monitor', topic='/r/points')
    assert robot.run(10) == [None]
    assert '/r/points of collision_monitor: it is in unchecked_inputs' in robot.report.unchecked[0]
    robot.silent = {'/r/scan'}
    assert robot.run(2) == [None, 'nav2_blind']


@pytest.mark.parametrize('first', ['/r/cmd_vel_in', '/r/from_nav2'])
@pytest.mark.parametrize('second', ['/r/cmd_vel_in_aux', '/r/joy'])
def test_gate_needs_no_joystick(first, second):
    robot = Robot()
    robot.inputs['joystick'] = INPUTS['velocity']
    robot.change('joystick', topic=second)
    robot.change('velocity', InputMatch.MATCHED, topic=first)
    assert robot.run(10) == [None]
    robot.change('velocity')
    assert robot.run(10)[-1] == 'nav2_blind'


def test_disabled_source_needs_no_data_until_it_is_enabled():
    robot = Robot()
    robot.inputs['cloud'] = NodeInput(MONITOR, '/r/points', topics.CLOUD, InputMatch.NO_PUBLISHER)
    robot.parameters[MONITOR] |= {'cloud.topic': 'points', 'cloud.enabled': False}
    assert robot.run(10) == [None]
    robot.parameters[MONITOR]['cloud.enabled'] = True
    assert robot.run(10) == ['starting', 'nav2_blind']


@pytest.mark.parametrize('values', [{'voxel.observation_sources': ''}, {'voxel.enabled': False}])
def test_costmap_without_a_sensor_is_blind_unless_that_is_intended(values):
    for unchecked, state in (((), InputState.DEAD), (['local_costmap'], InputState.UNCHECKED)):
        robot = Robot(unchecked)
        robot.parameters[COSTMAP] |= values
        robot.run(10)
        assert robot.report.state is state


def test_costmap_with_a_layer_of_unknown_kind_is_unchecked():
    robot = Robot()
    del robot.inputs['costmap']
    robot.parameters[COSTMAP]['voxel.plugin'] = 'vendor::DepthLayer'
    assert robot.run(10) == ['starting', None]
    assert robot.report.state is InputState.UNCHECKED
    assert 'the sensors of local_costmap' in robot.report.unchecked[0]


def test_other_navigator_drives_unchecked_and_a_gate_without_odometry_is_a_warning():
    robot = Robot()
    robot.parameters = {topics.GATE: None}
    robot.change('velocity')
    robot.navigator = NavigatorKind.OTHER
    assert robot.run(10) == [None]
    assert robot.report.text.startswith('unchecked') and robot.report.unchecked
    robot.change('odometry', candidate='platform/odom')
    assert robot.run(10) == [None]
    (finding,) = robot.report.findings
    assert finding.severity is Severity.WARNING
    assert finding.fix == 'set topics.odom in swarm.yaml to platform/odom'


def test_doctor_lists_unchecked_inputs_and_robots_without_a_report():
    robots = {
        'checked': [NodeStatus('/checked/nav_worker: inputs', 0, '', {'unchecked': ''})],
        'other': [NodeStatus('/other/nav_worker: inputs', 0, '', {'unchecked': 'amcl: not found'})],
        'new': [NodeStatus('/new/nav_worker: worker', 0, 'takes tasks', {'task': ''})],
        'desk': [],
    }
    other, new = examine_nav2(robots).unexamined
    assert other == 'on other, amcl: not found'
    assert new.startswith("on new, Nav2's inputs: no report has arrived")
    assert [robot for robot in robots if awaits_inputs(robots[robot])] == ['new']
    assert not awaits_inputs([replace(robots['new'][0], count=20)])


def test_blind_robot_does_not_drive_while_its_nodes_are_being_discovered():
    robot = Robot()
    robot.change('shape')
    nodes = robot.parameters
    robot.parameters = {}
    for name in (COSTMAP, topics.AMCL, MONITOR):
        assert robot.run(1.5) == ['starting']
        robot.parameters[name] = nodes[name]
    assert robot.run(10) == ['starting', 'nav2_blind']


def test_nav2_that_restarts_with_a_wrong_topic_does_not_drive_in_between():
    robot = Robot()
    robot.run(2)
    del robot.inputs['costmap']
    robot.change('shape')
    assert robot.run(20, available=False) == ['starting']
    robot.change('shape', InputMatch.MATCHED)
    assert robot.run(2) == ['starting']
    robot.inputs['costmap'] = NodeInput(COSTMAP, '/scan', topics.SCAN, InputMatch.NO_PUBLISHER)
    assert robot.run(10) == ['starting', 'nav2_blind']


@pytest.mark.parametrize('seed', range(5))
def test_robot_may_drive_only_with_a_recent_scan(seed):
    choices = random.Random(seed)
    robot = Robot()
    scan_ns = -10 * SECOND
    drives = 0
    for _ in range(500):
        if choices.random() < 0.15:
            robot.silent ^= {'/r/scan'}
        codes = robot.run(0.5, available=choices.random() < 0.9, at_dock=choices.random() < 0.5)
        scan_ns = scan_ns if robot.silent else robot.now_ns
        if codes == [None]:
            drives += 1
            assert robot.now_ns - scan_ns < 2 * SECOND
    assert drives > 100
