"""The gateway of a real robot on a private link, called by stations with different roles."""

from contextlib import ExitStack, closing
import json
import os
import struct
import threading
from types import SimpleNamespace
import uuid

from action_msgs.msg import GoalInfo, GoalStatus
from builtin_interfaces.msg import Time
import pytest
from rclpy.node import Node
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import Image
from std_msgs.msg import String
from swarm_testing.bare_station import BareStation, CallFailedError
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.keyed_swarm import holder, swarm_keys, write_keys_section
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.action import Decide, RunMission
from swarm_consensus.core.base.graph.access import NameSpace
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.keys.rights import RESERVED_NAMES
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.stations.endpoints import WITH_HISTORY
from swarm_consensus.msg import KeyOperation, RobotMotion
from swarm_consensus.srv import ChangeMission, KeyValue

ROBOTS = ['robot_1']
STATIONS = {'olga': 'operator', 'otto': 'observer', 'pia': 'pilot', 'tom': 'observer'}
ROLES = {
    'visitor': (),
    'pilot': ('propose:mode', 'propose:model', 'read_missions', 'begin_mission:decide_each'),
}
CAMERA = '/camera/image:sensor_msgs/msg/Image'
NOTES = 'notes:std_msgs/msg/String'
SWARM = f"""
swarm: gateway
robots: 1
subjects:
  animal: {{labels: [cat, dog]}}
topics: {{propose: suggest, odom: wheel/odom}}
consensus:
  event_streams: false
  station_topics: ["{CAMERA}", "{NOTES}"]
  missions: ["swarm_testing.mission_code:decide_each"]
"""


@pytest.fixture(scope='module')
def fleet(tmp_path_factory):
    folder = tmp_path_factory.mktemp('gateway')
    with shared_processes(folder) as processes, ExitStack() as stack:
        domain = os.environ['ROS_DOMAIN_ID']
        network = f'network: {{link: private, discovery: localhost, domain_id: {domain}}}\n'
        members = write_keys_section(folder, 'gateway', ROBOTS, STATIONS, ROLES)
        robots = RobotProcesses.from_text(processes, folder, SWARM + network + members)
        robots.start_all()
        swarm, keys = load_swarm(folder / 'swarm.yaml'), swarm_keys(ROBOTS, STATIONS, ROLES)
        stations = {
            name: stack.enter_context(closing(BareStation(swarm, name, keys[name])))
            for name in STATIONS
        }
        context = make_context()
        stack.callback(context.try_shutdown)
        node = Node('driver', namespace='robot_1', context=context)
        stack.callback(destroy_last_node, node)
        robots.wait_for_quorum()
        for station in stations.values():
            station.wait_for_robot()
        yield SimpleNamespace(**stations, node=node, file=str(folder / 'swarm.yaml'))


def refused(reason):
    return pytest.raises(CallFailedError, match=f'^REFUSED: .*{reason}')


def audit_of(fleet, request):
    """Return the records of the newest call of a service, once its outcome is written."""
    found = []

    def is_complete():
        page, at = fleet.olga.ask('read_records', stream='audit'), 0
        found.clear()
        for size in page.sizes:
            found.append(json.loads(page.data[at : at + size].tobytes()))
            at += size
        found[:] = [each for each in found if each['request'] == request][-2:]
        return len(found) == 2 and 'outcome' in found[1]

    wait_until(is_complete)
    return found


def counters(fleet):
    with closing(fleet.otto.listen('diagnostics')) as arrays:
        status = next(x for each in arrays for x in each.status if x.name.endswith(': stations'))
    return {pair.key: pair.value for pair in status.values}


def new_id():
    goal_id = GoalInfo().goal_id
    goal_id.uuid = list(uuid.uuid4().bytes)
    return goal_id


def test_write_needs_permission_and_is_audited_under_the_key_name(fleet):
    decision = fleet.pia.ask('propose', subject='mode/night', choice='on', timeout=20.0).decision
    assert decision.status == Status.DECIDED
    before = int(counters(fleet)['calls refused'])
    with refused('lacks the right `propose:speed`'):
        fleet.pia.ask('propose', subject='speed', choice='high')
    with refused('"otto" has the role observer and lacks the right `propose:mode`'):
        fleet.otto.ask('propose', subject='mode', choice='off')
    assert [each.subject for each in fleet.otto.ask('read').decisions] == ['mode/night']
    assert int(counters(fleet)['calls refused']) == before + 2

    request, outcome = audit_of(fleet, 'propose')
    assert (request['station'], request['role']) == ('pia', 'pilot')
    assert request['rights'] == ['propose:mode/night']
    assert request['arguments']['choice'] == 'on'
    assert (outcome['call'], outcome['outcome']['status']) == (request['call'], 'decided')


def test_operator_cannot_append_to_the_audit_stream(fleet):
    response = fleet.olga.ask('append_records', stream='audit', data=b'{}', sizes=[2])
    assert response.status == Status.REFUSED
    assert audit_of(fleet, 'append_records')[1]['outcome']['status'] == 'refused'


def test_reserved_name_needs_the_permission_of_its_feature(fleet):
    with refused('lacks the right `change_models:signs`'):
        fleet.pia.ask('propose', subject='model/signs', choice='old')


@pytest.mark.parametrize(
    'reserved', [each for each in RESERVED_NAMES if not each.right], ids=lambda each: each.form
)
def test_operator_cannot_write_names_reserved_for_robots(fleet, reserved):
    name = reserved.form.replace('...', 'x')
    if reserved.space is NameSpace.STREAM:
        for stream in (name, f'@robot_1/{name}'):
            response = fleet.olga.ask('append_records', stream=stream, data=b'{}', sizes=[2])
            assert response.status == Status.REFUSED
        return
    assert reserved.space is NameSpace.KEY
    for operation in (KeyOperation.PUT, KeyOperation.DELETE):
        change = KeyOperation(operation=operation, key=name)
        for response in (
            fleet.olga.ask('key_value', operation=operation, key=name),
            fleet.olga.ask('transaction', operations=[change]),
        ):
            assert response.status == Status.REFUSED and 'are reserved' in response.reason


def test_observer_role_cannot_read_private_data(fleet):
    fleet.olga.ask('key_value', operation=KeyValue.Request.PUT, key='a', value=b'pin', timeout=20.0)
    assert 'pin' not in json.dumps(audit_of(fleet, 'key_value'))
    for key, right in [('range', 'read_keys'), ('read_records', 'read_events'), ('recall',) * 2]:
        with refused(f'`{right}`'):
            fleet.otto.ask(key)
    for key, right in [('key_events', 'read_keys'), (CAMERA, 'look'), (NOTES, 'read_topics:notes')]:
        with refused(f'`{right}`'):
            next(fleet.otto.listen(key, WITH_HISTORY))


def test_any_role_can_stop_but_release_needs_permission(fleet):
    stop = fleet.pia.ask('stop', timeout=0.3)
    # The robot has no velocity_gate, so nobody knows whether it is at rest.
    assert not stop.at_rest and [each.motion for each in stop.robots] == [RobotMotion.UNKNOWN]
    assert audit_of(fleet, 'stop')[1]['outcome']['at_rest'] is False
    with refused('`release_stop`'):
        fleet.otto.ask('release_stop')
    with refused('`release_alone`'):
        fleet.otto.ask('release_stop', alone=True)
    assert fleet.otto.ask('stop', stop=False, timeout=0.0).stops == stop.stops
    assert fleet.olga.ask('release_stop', stops=stop.stops, timeout=20.0).stops == stop.stops


def test_gateway_sends_topic_history_only_on_request(fleet):
    fleet.olga.ask('propose', subject='door', choice='open', timeout=20.0)
    before = fleet.node.count_subscribers('decision')
    with (
        closing(fleet.olga.listen('decision', WITH_HISTORY)) as whole,
        closing(fleet.olga.listen('decision')) as live,
    ):
        wait_until(lambda: fleet.node.count_subscribers('decision') >= before + 2)
        fleet.olga.ask('propose', subject='door', choice='shut', timeout=20.0)
        doors = (each.choice for each in whole if each.subject == 'door')
        assert [next(doors), next(doors), next(live).choice] == ['open', 'shut', 'shut']


def test_gateway_subscribes_to_a_camera_only_while_a_station_requests_it(fleet):
    # Best effort, and created after the call: the gateway must follow the publisher's QoS.
    images = fleet.olga.listen(CAMERA)
    wait_until(lambda: fleet.node.count_subscribers('/camera/image'))
    publisher = fleet.node.create_publisher(Image, '/camera/image', qos_profile_sensor_data)
    image = Image(width=160, height=120, encoding='rgb8', step=480, data=os.urandom(57_600))
    seen = threading.Event()

    def publish():
        while not seen.wait(0.05):
            publisher.publish(image)

    camera = threading.Thread(target=publish)
    camera.start()
    try:
        assert next(images) == image
    finally:
        seen.set()
        camera.join()
    images.close()
    wait_until(lambda: not fleet.node.count_subscribers('/camera/image'))


def test_gateway_follows_the_remapping_of_a_topic_used_by_other_nodes(fleet):
    call = fleet.otto.open('odom')
    wait_until(lambda: fleet.node.count_subscribers('/robot_1/wheel/odom'))
    fleet.otto.cancel(call)


def test_topic_type_mismatch_is_refused_and_names_both_types(fleet):
    publisher = fleet.node.create_publisher(String, 'detections_image', 1)
    with refused('published as std_msgs/msg/String, not sensor_msgs/msg/Image'):
        next(fleet.olga.listen('detections_image'))
    fleet.node.destroy_publisher(publisher)


def test_a_goal_is_seen_and_cancelled_only_by_its_own_station(fleet):
    goal_id, goal = new_id(), Decide.Goal(subject='animal', timeout=600.0)
    feedback = fleet.otto.open('decide/feedback')
    with closing(fleet.olga.listen('decide/status')) as statuses:
        wait_until(lambda: fleet.node.count_subscribers('decide/_action/status'))
        assert fleet.olga.ask('decide/send_goal', goal_id=goal_id, goal=goal).accepted
        assert [each.goal_info.goal_id for each in next(statuses).status_list] == [goal_id]
    with closing(fleet.otto.listen('decide/status', WITH_HISTORY)) as statuses:
        assert not next(statuses).status_list
    assert fleet.otto.ask('decide/get_result', goal_id=goal_id).status == GoalStatus.STATUS_UNKNOWN
    for station, selection in [
        (fleet.otto, GoalInfo(goal_id=goal_id)),
        (fleet.otto, GoalInfo()),
        (fleet.olga, GoalInfo(goal_id=goal_id, stamp=Time(sec=2**31 - 1))),
    ]:
        with refused('only its own goals'):
            station.ask('decide/cancel_goal', goal_info=selection)
    with refused('sent before'):
        fleet.olga.ask('decide/send_goal', goal_id=goal_id, goal=goal)

    cancelled = fleet.olga.ask('decide/cancel_goal', goal_info=GoalInfo(goal_id=goal_id))
    assert [each.goal_id for each in cancelled.goals_canceling] == [goal_id]
    assert fleet.olga.ask('decide/get_result', goal_id=goal_id).status == GoalStatus.STATUS_CANCELED
    assert not fleet.otto.has_news(feedback)
    fleet.otto.cancel(feedback)


def test_cancelling_a_mission_goal_needs_the_cancel_mission_permission(fleet):
    goal_id, goal = (
        new_id(),
        RunMission.Goal(mission='m1', name='decide_each', input='[]', timeout=20.0),
    )
    with closing(fleet.pia.listen('run_mission/feedback')) as feedback:
        assert fleet.pia.ask('run_mission/send_goal', goal_id=goal_id, goal=goal).accepted
        assert next(feedback).goal_id == goal_id
    with refused('`cancel_mission:m1`'):
        fleet.pia.ask('run_mission/cancel_goal', goal_info=GoalInfo(goal_id=goal_id))
    signal = ChangeMission.Request.SIGNAL
    fleet.olga.ask('change_mission', operation=signal, mission='m1', name='go', timeout=20.0)
    # The audit has the end although no station asks for the result.
    request, outcome = audit_of(fleet, 'run_mission/send_goal')
    assert (request['station'], outcome['outcome']['state']['mission']) == ('pia', 'm1')


def test_subscription_ends_when_a_role_change_removes_the_permission(fleet):
    events = fleet.tom.listen('task_events')
    assert fleet.tom.ask('list_tasks').status == Status.DECIDED
    change = ('--admit', 'tom', holder('tom').key.hex(), '--role', 'visitor', '--as', 'olga')
    code, _, errors = run_swarm('keys', fleet.file, *change, '--timeout', str(WAIT_S))
    assert code == 0, errors
    with refused('`read_tasks`'):
        next(events)


def test_an_invalid_call_is_refused_with_its_cause(fleet):
    huge = b'\0\1\0\0' + struct.pack('<I', 100_000) + bytes(100_000)
    for key, payload, reason in [
        ('propose', b'', 'not CDR'),
        ('transaction', huge, 'more than 20000'),
        (7, b'', 'does not offer this'),
    ]:
        with refused(reason):
            next(fleet.olga.items(fleet.olga.open(key, payload)))
    with refused('does not offer `recall`'):
        fleet.olga.ask('recall')
    with refused('no valid operation'):
        fleet.otto.ask('change_mission', operation=99)
