"""A rule slows or holds a robot of a fleet, whose task then neither fails nor blames Nav2."""

import math

import numpy as np
import pytest
from swarm_testing.depot import Depot

from swarm_consensus.core.decide.beliefs.zone_beliefs import zone_belief
from swarm_consensus.core.decide.values.zones import encode_cells, zone_grid
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind

ZONE = (6.0, 3.0, 8.0, 3.0, 8.0, 5.0, 6.0, 5.0)
MORE = """
subjects: {door: {detect: person, zone: [[6, 3], [8, 3], [8, 5], [6, 5]]}}
inference: [{model: package://swarm_consensus/models/object_detector.onnx}]
rules: {door: {unless: absent, speed: 0, unanswered: 0.1, within: 1}}
"""


@pytest.mark.parametrize('right_of_way', [True, False])
def test_task_outlasts_a_hold_and_a_slow_passage(right_of_way):
    depot = Depot(1, starts='2.5, 4.0, 0', more=MORE, right_of_way=right_of_way)
    robot, reports = depot.fleet.robots['robot_1'], []
    depot.on_report = lambda _, report: reports.append(report.kind)

    def run_with_a_person(seconds):
        cells = encode_cells(np.full(zone_grid(ZONE).cells, 5.0))
        for _ in range(2 * seconds):
            depot.swarm.put('robot_1', zone_belief('door', ZONE, cells, 0))
            depot.run(0.5)

    depot.add('look', 'east_2', work=1)
    run_with_a_person(15)
    assert "door is 'present'" in robot.rule_gate.hold and not robot.on_duty
    run_with_a_person(25)
    assert 4.5 < robot.body.position[0] <= 5.05 and set(reports) == {ReportKind.STOPPED}
    assert depot.run(60, lambda: robot.body.position[0] > 7.0)
    assert math.isclose(robot.body.velocity[0], 0.1, abs_tol=0.01)
    assert depot.finishes('look')
    assert not depot.state.roster.rows['robot_1'].setbacks and not depot.state.roster.failures
