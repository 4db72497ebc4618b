"""Three real robots agree on numbers from a sensor's topic and from programs, and show them."""

from __future__ import annotations

import asyncio
from contextlib import contextmanager
from itertools import pairwise
import json
import math
import re
import threading
from types import SimpleNamespace

from diagnostic_msgs.msg import DiagnosticArray
import pytest
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import Imu, Range
from std_msgs.msg import Float32MultiArray, String
from swarm_testing.browser import assert_accessible, console_page, keep_screenshot
from swarm_testing.commands import swarm
from swarm_testing.dashboard import Served
from swarm_testing.http_api import Api
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses, names
from swarm_testing.smoke_swarms import run_command, wait_until_ready
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.client import AsyncioSwarmClient, Status
from swarm_consensus.core.decide.answers.live_estimates import NOISE_ROOM
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.msg import Decision, Estimate, FlowControl, Measurement

ROBOTS = names(3)
LEVELS = ('agreed', 'committed', 'fused')
POLICY = 'numbers: [x, y], tolerance: 0.5, quorum: all, deadline: 1 h, correlation: 0'
POLICY += ', fusion: log_linear, expires_after: 0'
FILE = """
swarm: tanks
processes: {shared: true}
robots:
  - name: robot_1
    processes: {shared: false}
    measurements:
      - {subject: level, topic: range, fields: range, deviation: 0.02, rate_max: 5 Hz}
  - robot_2
  - name: robot_3
    measurements:
      - {subject: level, topic: gauge, fields: 'data[1]', deviation: 0.02}
      - {subject: heading, topic: imu, fields: orientation,
         variance_fields: 'orientation_covariance[8]'}
      - {subject: typo, topic: gauge, fields: 'date[0]', deviation: 1}
      - {subject: words, topic: words, fields: data, deviation: 1}
      - {subject: absent, topic: rang, fields: data, deviation: 1}
measurements:
  - {subject: level, topic: range, fields: range, deviation: 0.02}
consensus: {election_ticks: 100, agreed_faults: crash}
subjects:
  level:
    numbers: [height]
    tolerance: 0.2
    fusion: median
    quorum: all
    deadline: 1 h
    expires_after: 4 s
  heading: {numbers: [yaw], angles: [yaw], tolerance: 0.3, level: fused, quorum: 1,
            expires_after: 0}
  typo: {numbers: [value], tolerance: 1}
  words: {numbers: [value], tolerance: 1}
  absent: {numbers: [value], tolerance: 1}
""" + ''.join(f'  {level}: {{level: {level}, {POLICY}}}\n' for level in LEVELS)


@pytest.fixture(scope='module')
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp('tanks')
    with shared_processes(directory) as group:
        robots = RobotProcesses.from_text(group, directory, FILE)
        robots.start_all()
        wait_until_ready(robots)
        with NodeProbe('/') as probe:
            yield SimpleNamespace(group=group, robots=robots, probe=probe, folder=directory)


@contextmanager
def publishing(probe, messages):
    """Publish a message on each topic at 50 Hz, as a sensor's driver does."""
    publishers = {
        topic: probe.publisher(type(message), topic, qos_profile_sensor_data)
        for topic, message in messages.items()
    }
    ended = threading.Event()

    def publish():
        while not ended.wait(0.02):
            for topic, message in messages.items():
                if hasattr(message, 'header'):
                    message.header.stamp = probe.node.get_clock().now().to_msg()
                publishers[topic].publish(message)

    thread = threading.Thread(target=publish)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def tank_sensors(probe):
    """The gauge of robot_3 is broken."""
    messages = {
        '/robot_1/range': Range(range=1.25),
        '/robot_2/range': Range(range=1.265625),
        '/robot_3/gauge': Float32MultiArray(data=[0.0, -7.0]),
    }
    return publishing(probe, messages)


def test_fields_of_topics_become_an_estimate_that_expires(site):
    probe = site.probe
    measurements = probe.collect(Measurement, '/robot_1/measurement', 100)
    with tank_sensors(probe):
        line = run_command('swarm decide level --robot robot_2')
        assert re.match(r'level: DECIDED height=1\.250* ± [\d.]+ \(95 % interval, robots: 3', line)
        # This subscriber is late.
        estimates = probe.collect(Estimate, '/robot_3/estimate', latched_qos(100))
        estimate = probe.wait_for(lambda: [x for x in estimates if x.subject == 'level'])[-1]
        assert (estimate.status, estimate.level) == (Status.DECIDED, Decision.LEVEL_COMMITTED)
        assert (estimate.names, list(estimate.values)) == (['height'], [1.25])
        assert 0.02 < estimate.margins[0] <= 0.2 and estimate.voters == ROBOTS

        why = run_command('swarm decide level --why --robot robot_2')
        assert 'robot_3 dissents: height=-7.000 (sd 0.02) (height is 8.25 from the answer)' in why
        assert 'robot_2 agrees: height=1.266 (sd 0.02)\n' in why
        assert re.search(r'Margin of height: ± [\d.]+, policy ± 0.2', why)
        assert ' sure' not in why and 'Confidence' not in why

        top = wait_until(lambda: swarm('top', '--once')[1], lambda text: 'DISAGREES' in text)
        assert re.search(r'the swarm +height=1\.250* ± [\d.]+ +95 % interval', top)
        assert re.search(r'robot_3 +height=-7.000 \(sd 0.02\) .*DISAGREES', top)
        assert top.count('DISAGREES') == 1 and 'NOT ALL THE SAME' not in top
        probe.wait_for(lambda: len(measurements) > 10)
    first, last = (x.header.stamp for x in (measurements[0], measurements[-1]))
    span_s = last.sec - first.sec + 1e-9 * (last.nanosec - first.nanosec)
    assert len(measurements) <= 5 * span_s + 3

    def newest():
        return [estimate for estimate in estimates if estimate.subject == 'level'][-1]

    probe.wait_for(lambda: newest().status == Status.UNDECIDED)
    assert newest().revision == estimate.revision and not newest().values


def test_flow_lowers_the_rate_of_measurements(site):
    probe = site.probe
    measurements = probe.collect(Measurement, '/robot_1/measurement', 100)
    flow = probe.publisher(FlowControl, '/robot_1/flow', latched_qos(1))

    def is_limited():
        flow.publish(FlowControl(robot='robot_1', belief_rate_max=1.0))
        stamps_ns = [stamp_to_ns(measurement.header.stamp) for measurement in measurements[-3:]]
        return len(stamps_ns) == 3 and all(b - a > 0.9e9 for a, b in pairwise(stamps_ns))

    with tank_sensors(probe):
        probe.wait_for(is_limited)
    flow.publish(FlowControl(robot='robot_1'))


def test_quaternion_gives_a_heading_with_the_variance_of_its_message(site):
    imu = Imu()
    imu.orientation.z = math.sin(1.5)
    imu.orientation.w = math.cos(1.5)
    imu.orientation_covariance[8] = 0.01
    with publishing(site.probe, {'/robot_3/imu': imu}):
        answer = json.loads(run_command('swarm decide heading --json --robot robot_1'))
    yaw = answer['numbers']['yaw']
    assert (yaw['value'], yaw['margin']) == pytest.approx((3.0, NOISE_ROOM * 0.197), abs=0.002)


@pytest.mark.parametrize('level', LEVELS)
def test_programs_measure_and_get_floats(site, level):
    subject = f'{level}/target'

    async def measure_and_decide(robot, y):
        async with AsyncioSwarmClient(robot) as client:
            deciding = asyncio.create_task(client.decide(subject, timeout=WAIT_S))
            while not deciding.done():
                await client.measure(subject, {'y': y, 'x': -3.0}, {'x': 0.1, 'y': 0.2})
                await asyncio.wait([deciding], timeout=0.2)
            return deciding.result()

    async def scenario():
        return await asyncio.gather(*map(measure_and_decide, ROBOTS, (1.9, 2.0, 2.1)))

    for decision in asyncio.run(scenario()):
        assert decision.status is Status.DECIDED, decision
        x, y = decision.revision_numbers.values()
        assert all(
            now.low < then.value < now.high
            for now, then in zip(decision.numbers.values(), (x, y), strict=True)
        )
        assert (x.value, y.value) == pytest.approx((-3.0, 2.0))
        assert (x.margin, y.margin) == pytest.approx((0.113, 0.226), abs=0.003)
    why = run_command(f'swarm decide {subject} --why --robot robot_1')
    assert 'robot_3 agrees: x=-3.00 (sd 0.1), y=2.10 (sd 0.2)' in why


def test_log_and_status_name_what_is_wrong_with_a_topic(site):
    messages = {'/robot_3/gauge': Float32MultiArray(data=[0.0, 1.0]), '/robot_3/words': String()}
    diagnostics = site.probe.collect(DiagnosticArray, '/diagnostics', 100)
    causes = (
        'no field date[0]: Float32MultiArray has no "date"; did you mean "data"?',
        'data is not a number: its type is str',
        'no messages on /robot_3/rang: has no publisher',
    )

    def belief_health():
        statuses = [status for array in diagnostics for status in array.status]
        own = [status for status in statuses if 'robot_3/consensus_node' in status.name]
        return ' '.join(pair.value for status in own[-1:] for pair in status.values)

    with publishing(site.probe, messages):
        for cause in causes:
            site.robots['robot_3'].wait_for_output(cause)
        site.probe.wait_for(lambda: all(cause in belief_health() for cause in causes))


def test_invalid_measurement_of_a_node_is_refused_with_its_cause(site):
    publisher = site.probe.publisher(Measurement, '/robot_1/measurement')
    measurement = Measurement(subject='fused/nan', values=[1.0, math.nan], deviations=[0.1, 0.1])

    def publish_and_read_log():
        publisher.publish(measurement)
        return site.robots['robot_1'].output

    wait_until(publish_and_read_log, lambda log: "of 'fused' are refused (y is nan)" in log)


def test_tuning_sees_a_new_tolerance_and_refuses_a_confidence(site):
    file = site.folder / 'swarm.yaml'
    assert 'nothing to change' in run_command(f'swarm tune {file} --robot robot_1')
    edited = site.folder / 'edited.yaml'
    edited.write_text(file.read_text().replace('tolerance: 0.2', 'tolerance: 0.1'))
    _, output, errors = swarm('tune', str(edited), '--robot', 'robot_1', '--timeout', str(WAIT_S))
    assert re.search(r'restart.*subjects.level.tolerance', output + errors)

    async def tune():
        async with AsyncioSwarmClient('robot_1') as client:
            return await client.policies.tune({'level': {'confidence': 0.5}}, timeout=WAIT_S)

    outcome = asyncio.run(tune())
    assert outcome.status is Status.REFUSED and 'no effect with `numbers`' in outcome.reason


@pytest.mark.soak
def test_http_and_the_dashboard_show_values_and_intervals(site):
    served = Served(site.group, None)
    with tank_sensors(site.probe), Api(served.url) as api:
        answer = wait_until(
            lambda: api.get('decisions/level').json(),
            lambda answer: answer.get('numbers') and answer['evidence']['measurements'],
        )
        height = answer['numbers']['height']
        assert height['value'] == 1.25 and height['high'] == 1.25 + height['margin']
        broken = {'robot': 'robot_3', 'name': 'height', 'value': -7.0, 'deviation': 0.02}
        assert broken in answer['evidence']['measurements'] and not answer['evidence']['beliefs']

        with console_page(served.url, 'consensus') as page:
            block = '.subject[data-key=level]'
            page.wait_for_selector(f'{block} :text("height=-7.000 (sd 0.02), disagrees")')
            page.wait_for_selector(f'{block} :text("(95 % interval)")')
            assert not page.locator(f'{block} meter').count()
            page.click('#plots button')
            page.select_option('#plot_subject', 'level')
            page.wait_for_selector('#plot_beliefs :text("95 % interval")')
            keep_screenshot(page, 'numbers_consensus')
            page.goto(f'{served.url}/#/decisions')
            page.press('.evidence-answers tr[data-key=level]:has-text("95 % interval") a', 'Enter')
            page.wait_for_selector('.evidence-sentence:has-text("robot_3 is far from the answer")')
            keep_screenshot(page, 'numbers_why')
            assert_accessible(page)
