"""The docking calls of nav_worker, against a model of Nav2's docking server."""

from contextlib import ExitStack
from dataclasses import asdict

import pytest
from swarm_testing.docking_server import DockingServer
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.driving.node import calls
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.worker.docking import NOT_DOCKED, WorkDock
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.features.fleet.tasks.worker.validation import validate_worker

CHARGER = Location('charger_1', 2.0, 0.0, 0.0, True)
OWN = 'dock=action:dock_robot:nav2_msgs/action/DockRobot {dock_id: "at_$location"%s}'
DIRECT = OWN % ', navigate_to_staging_pose: false'
GRIP = 'grip=service:grip:std_srvs/srv/Trigger'


def values(**given):
    site = {'site_margin': 0.5, 'site_right_of_way': True, 'site_dock_distance': 0.0}
    return {**asdict(NavWorkerSettings()), **asdict(ChargingSettings()), **site, **given}


def at(x_m, yaw=0.0):
    return RobotLocation(0, x_m, 0.0, yaw, (x_m, 0.0, yaw))


class Rig:
    def __init__(self, probe, **given):
        self.probe, self.server, self.ends = probe, DockingServer(probe.node), []
        self.dock = WorkDock(probe.node, probe.node.default_callback_group, values(**given))
        self.dock.step(at(2.0))

    def begin(self, call):
        """Start a call, again until the server is discovered, and return its cancel function."""

        def started():
            self.ends.clear()
            cancel = call(CHARGER, lambda *end: self.ends.append(end))
            return (CallEnd.ROBOT_FAULT, 'no server is available') not in self.ends and cancel

        return self.probe.wait_for(started)

    def end(self, call=None):
        if call is not None:
            self.begin(call)
        return self.probe.wait_for(lambda: self.ends)[0]


@pytest.fixture
def rig_of(ros_environment, monkeypatch):
    monkeypatch.setattr(calls, 'ANSWER_S', 1e6)
    with ExitStack() as stack:
        yield lambda **given: Rig(stack.enter_context(NodeProbe('/robot_1')), **given)


def test_nav2_docks_without_staging_and_its_refusal_to_undock_is_no_success(rig_of):
    rig = rig_of(docking='nav2', dock_type='plate')
    assert rig.end(rig.dock.undock) == (CallEnd.ABORTED, NOT_DOCKED)
    for call in (rig.dock.dock, rig.dock.undock):
        assert rig.end(call) == (CallEnd.SUCCEEDED, '')
    idle, dock, _ = rig.server.goals
    assert (dock.use_dock_id, dock.dock_id, idle.dock_type) == (True, 'charger_1', 'plate')
    assert not dock.navigate_to_staging_pose
    rig.end(rig.dock.dock)
    rig.server.error_code = 905
    for call in (rig.dock.undock, rig.dock.dock):
        assert rig.end(call) == (CallEnd.ABORTED, '(error_code 905)')


@pytest.mark.parametrize(('pose', 'reason'), [(at(2.3), 'left the floor'), ('no pose', 'no pose')])
def test_docking_is_cancelled_off_the_held_floor(rig_of, pose, reason):
    rig = rig_of(docking='nav2')
    rig.server.hangs = True
    rig.begin(rig.dock.dock)
    rig.probe.wait_for(lambda: rig.server.goals)
    rig.dock.step(pose)
    end, text = rig.end()
    assert end is CallEnd.ABORTED and reason in text
    rig.dock.step(at(2.0))
    rig.server.hangs = False
    assert rig.end(rig.dock.dock) == (CallEnd.SUCCEEDED, '')


@pytest.mark.parametrize(
    ('right_of_way', 'dock_m', 'x_m'), [(True, 0.0, 2.2), (True, 0.7, 2.9), (False, 0.0, 3.0)]
)
def test_docking_may_use_its_leeway_and_can_be_cancelled(rig_of, right_of_way, dock_m, x_m):
    rig = rig_of(docking='nav2', site_right_of_way=right_of_way, site_dock_distance=dock_m)
    rig.server.hangs = True
    cancel = rig.begin(rig.dock.dock)
    rig.probe.wait_for(lambda: rig.server.goals)
    rig.dock.step(at(x_m))
    cancel()
    assert rig.end()[0] is CallEnd.CANCELLED


def test_docking_is_cancelled_and_not_repeated_if_the_server_turns_the_robot_in_its_dock(rig_of):
    rig = rig_of(docking='nav2', site_dock_distance=0.7)
    rig.server.hangs = True
    rig.dock.step(at(2.0, yaw=1.0))
    rig.begin(rig.dock.dock)
    rig.probe.wait_for(lambda: rig.server.goals)
    rig.dock.step(at(2.7, yaw=0.6))
    crooked = CallEnd.ABORTED, 'the robot stands crooked in its dock'
    assert rig.end() == crooked
    assert rig.end(rig.dock.dock) == crooked and len(rig.server.goals) == 1


def test_docking_by_works_does_not_require_an_undock_entry(rig_of):
    rig = rig_of(docking='works', works=[DIRECT])
    assert rig.end(rig.dock.dock) == rig.end(rig.dock.undock) == (CallEnd.SUCCEEDED, '')
    assert [goal.dock_id for goal in rig.server.goals] == ['at_charger_1']


def test_docking_entries_are_validated_and_are_no_capabilities():
    def capabilities(**given):
        return [work.capability for work in validate_worker(values(**given))]

    assert capabilities(works=[GRIP, DIRECT]) == ['grip', 'dock']
    assert capabilities(docking='works', works=[GRIP, DIRECT]) == ['grip']
    assert capabilities(docking='works', works=[OWN % ''], site_right_of_way=False) == []
    with pytest.raises(ValueError, match='would ignore right of way'):
        capabilities(docking='works', works=[OWN % ''])
    with pytest.raises(ValueError, match="add an entry 'dock="):
        capabilities(docking='works', works=[GRIP])
