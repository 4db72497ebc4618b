"""Three real robots decide from an IMU's windows, a latched gauge, a bumper and transforms."""

from contextlib import contextmanager
from itertools import starmap, zip_longest
import json
import math
import threading
from types import SimpleNamespace

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from geometry_msgs.msg import Point, PointStamped, PoseStamped, TransformStamped
from nav_msgs.msg import Odometry
import numpy as np
import pytest
from rclpy.duration import Duration
from sensor_msgs.msg import FluidPressure, Illuminance, Imu, Range, RelativeHumidity, Temperature
from std_msgs.msg import Bool, Float64
from swarm_testing.commands import swarm
from swarm_testing.finding_codes import produces
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import linear_model
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses, names
from swarm_testing.sensor_messages import INVALID, MAP, battery, fix, imu, pose, ranger
from swarm_testing.smoke_swarms import wait_until_ready
from swarm_testing.swarm_processes import shared_processes
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import findings_from_text
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.msg import Belief, Decision, Measurement

ROBOTS = names(3)
FILE = """
swarm: yard
processes: {shared: true}
robots:
  - name: robot_1
    measurements:
      - {subject: level, topic: gauge, deviation: 0.02}
      - {subject: sonar, topic: range, deviation: 0.02}
      - {subject: bump, topic: bumper, accuracy: 0.99}
      - {subject: target, topic: sighting, deviation: 0.1}
{ENTRIES}
  - robot_2
  - robot_3
inference:
  - subject: floor
    model: MODEL
    topic: imu
    window: 1 s
    fields: [linear_acceleration.x, linear_acceleration.z]
consensus: {election_ticks: 100}
subjects:
  floor: {labels: [level, ramp]}
  level: {numbers: [height], tolerance: 0.1, quorum: 1}
  sonar: {numbers: [distance], tolerance: 0.1, quorum: 1}
  bump: {labels: [clear, hit], quorum: 1}
  target: {numbers: [x, y], tolerance: 1, quorum: 1}
{SUBJECTS}
"""
# A valid message of each standard type, and its numbers.
STANDARD = [
    (fix(), 'latitude, longitude, altitude'),
    (imu(), 'roll, yaw'),
    (ranger(1.5), 'distance'),
    (Temperature(temperature=20.0), 'celsius'),
    (RelativeHumidity(relative_humidity=0.5), 'share'),
    (FluidPressure(fluid_pressure=1e5), 'pascal'),
    (Illuminance(illuminance=300.0), 'lux'),
    (battery(), 'voltage, percentage'),
    (PointStamped(header=MAP, point=Point(x=1.0)), 'x'),
    *((message, 'x, yaw') for message in (pose(), pose(PoseStamped), pose(Odometry))),
]
SAMPLES = 20


def name_of(message):
    return type(message).__name__.lower()


def swarm_text(model):
    entries = [
        f'      - {{subject: {name_of(x)}, topic: standard/{name_of(x)}, deviation: 0.1}}'
        for x, _ in STANDARD
    ]
    subjects = [
        f'  {name_of(x)}: {{numbers: [{numbers}], tolerance: 20, quorum: 1}}'
        for x, numbers in STANDARD
    ]
    text = FILE.replace('{ENTRIES}', '\n'.join(entries)).replace('{SUBJECTS}', '\n'.join(subjects))
    return text.replace('MODEL', str(model))


@pytest.fixture(scope='module')
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp('yard')
    # The input has a row for each field. The logit of `ramp` is the mean of x, less a tenth of z's.
    weights = np.zeros((2, SAMPLES, 2), np.float32)
    weights[:, :, 1] = np.array([[10], [-1]]) / SAMPLES
    model = linear_model(directory / 'floor.onnx', [1, 2, SAMPLES], weights.reshape(-1, 2))
    with shared_processes(directory) as group:
        robots = RobotProcesses.from_text(group, directory, swarm_text(model))
        robots.start_all()
        wait_until_ready(robots)
        with NodeProbe('/') as probe:
            diagnostics = probe.collect(DiagnosticArray, '/diagnostics', 100)
            yield SimpleNamespace(
                probe=probe, diagnostics=diagnostics, file=directory / 'swarm.yaml'
            )


@contextmanager
def driver(probe, topics, message, period_s=1 / SAMPLES, is_stamped=True):
    """Publish a message steadily. As with a sensor's own clock, load does not move the stamps."""
    publishers = [probe.publisher(type(message), topic, reliable_qos(100)) for topic in topics]
    ended = threading.Event()
    clock = probe.node.get_clock()

    def publish():
        due = clock.now()
        while not ended.wait((due - clock.now()).nanoseconds / 1e9):
            if is_stamped:
                message.header.stamp = due.to_msg()
            for publisher in publishers:
                publisher.publish(message)
            due += Duration(seconds=period_s)

    thread = threading.Thread(target=publish)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def answer_when(subject, condition):
    def read():
        _, output, errors = swarm(
            'decide', subject, '--json', '--robot', 'robot_2', '--timeout', '1'
        )
        return json.loads(output) if output else {'status': '', 'reason': errors, 'choice': ''}

    return wait_until(read, condition)


def decided(subject, choice=''):
    return answer_when(
        subject, lambda x: x['status'] == 'DECIDED' and x['choice'].startswith(choice)
    )


def status_when(site, text):
    def found():
        statuses = (status for array in site.diagnostics for status in array.status)
        return next((x for x in statuses if text in x.message and 'consensus' not in x.name), None)

    return site.probe.wait_for(found)


def is_ramp(belief):
    return belief.subject == 'floor' and np.argmax(belief.log_likelihood) == 1


@produces('window-unusable')
def test_robots_classify_windows_of_an_imu_but_not_at_a_wrong_rate(site):
    topics = [f'/{robot}/imu' for robot in ROBOTS]
    sample = Imu()
    sample.linear_acceleration.z = 9.8
    with driver(site.probe, topics, sample):
        decided('floor', 'level')
        sample.linear_acceleration.x = 2.0
        decided('floor', 'ramp')
        # A quorum decides, so `voters` may lack a slower robot. Its own belief shows its result.
        for robot in ROBOTS:
            beliefs = site.probe.collect(Belief, f'/{robot}/belief', 100)
            site.probe.wait_for(lambda seen=beliefs: any(map(is_ramp, seen)))
    with driver(site.probe, topics, sample, period_s=0.1):
        status = status_when(site, 'they have 10 Hz, but the model takes 20 in 1 s')
        findings_from_text(next(pair.value for pair in status.values if pair.key == 'findings'))
        answer_when('floor', lambda x: x['status'] != 'DECIDED' and 'wrong rate' in x['reason'])


def test_only_the_valid_message_of_each_standard_type_is_decided(site):
    probe = site.probe
    measured = probe.collect(Measurement, '/robot_1/measurement', 100)
    answers = probe.collect(Decision, '/robot_2/decision', 100)
    publishers = {
        name_of(x): probe.publisher(type(x), f'/robot_1/standard/{name_of(x)}', reliable_qos(100))
        for x, _ in STANDARD
    }

    def decided_subjects():
        return {x.subject for x in answers if x.status == Status.DECIDED} & set(publishers)

    def publish_until(messages, condition):
        def publish():
            for message in messages:
                publishers[name_of(message)].publish(message)
            probe.turn(0.2)

        wait_until(publish, lambda _: condition())

    def is_reported(message, _, cause):
        statuses = (status for array in site.diagnostics for status in array.status)
        return any(x.name.endswith(f' {name_of(message)}') and cause in x.message for x in statuses)

    # A node takes only the newest message, so each one is repeated until its cause is reported.
    for batch in zip_longest(*([x for x in INVALID if name_of(x[0]) == y] for y in publishers)):
        cases = list(filter(None, batch))
        site.diagnostics.clear()
        publish_until([x[0] for x in cases], lambda cases=cases: all(starmap(is_reported, cases)))
    assert not decided_subjects() and not [x for x in measured if x.subject in publishers]
    publish_until([x for x, _ in STANDARD], lambda: decided_subjects() == set(publishers))


def test_latched_values_hold_while_their_publisher_lives(site):
    node = site.probe.node
    gauge = node.create_publisher(Float64, '/robot_1/gauge', latched_qos(1))
    gauge.publish(Float64(data=1.5))
    bumper = site.probe.publisher(Bool, '/robot_1/bumper', latched_qos(1))
    bumper.publish(Bool(data=False))
    decided('level', 'height=1.5')
    decided('bump', 'clear')
    node.destroy_publisher(gauge)
    answer_when('level', lambda x: x['status'] == 'UNDECIDED')
    # The bumper's message is as old as the gauge's.
    assert answer_when('bump', bool)['status'] == 'DECIDED'
    bumper.publish(Bool(data=True))
    decided('bump', 'hit')


def test_nothing_in_range_is_no_error_and_a_frozen_stamp_from_the_future_expires(site):
    reading = Range(min_range=0.1, max_range=4.0, range=1.25)
    reading.header.stamp = (site.probe.node.get_clock().now() + Duration(seconds=3600)).to_msg()
    with driver(site.probe, ['/robot_1/range'], reading, is_stamped=False):
        decided('sonar', 'distance=1.25')
        answer_when('sonar', lambda x: x['status'] == 'UNDECIDED')
        reading.range = math.inf
        assert status_when(site, 'nothing is in range').level == DiagnosticStatus.OK


@pytest.mark.soak
def test_point_counts_once_its_frame_leads_to_the_map(site):
    point = PointStamped()
    point.header.frame_id = 'odom'
    point.point.x = 2.0
    with driver(site.probe, ['/robot_1/sighting'], point):
        status_when(site, 'robots do not share the frame odom')
        origin = TransformStamped(child_frame_id='odom')
        origin.header.frame_id = 'map'
        origin.transform.translation.x = 10.0
        transforms = site.probe.publisher(TFMessage, '/robot_1/tf_static', latched_qos(1))
        transforms.publish(TFMessage(transforms=[origin]))
        decided('target', 'x=12.0')

        wrong = site.file.with_name('wrong.yaml')
        text = site.file.read_text()
        wrong.write_text(text.replace('topic: range,', 'topic: sighting, fields: point.w,'))
        code, output, errors = swarm('check', str(wrong), '--running', '--robot', 'robot_1')
    assert code == 2 and 'Point has no "w"' in errors
    assert 'reads sighting as geometry_msgs/msg/PointStamped' in output
