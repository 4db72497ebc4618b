"""inference_node as a real process, over real DDS, with real models."""

from __future__ import annotations

from array import array
import io
import json
import math
from pathlib import Path
import re
import signal
import sys
import time

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from lifecycle_msgs.msg import Transition
import numpy as np
from onnx import helper
from PIL import Image as Pillow
import pytest
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_sensor_data
from sensor_msgs.msg import CompressedImage, Image, LaserScan
from std_msgs.msg import Float32MultiArray, String
from swarm_testing.fake_gpu import PROVIDERS, FakeGpu
from swarm_testing.finding_codes import produces
from swarm_testing.idleness import assert_idle, threads_of
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import (
    linear_model,
    mean_colour_model,
    passing_model,
    save_model,
    value,
)
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.health.finding import findings_from_text
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.core.ros.inference_status import update_from_message
from swarm_consensus.core.ros.managed import EXIT_CONFIGURATION, StartError
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.inference.model_files import hash_file
from swarm_consensus.inference.node.inference_node import InferenceNode
from swarm_consensus.msg import Belief, FlowControl

NODE = 'inference_node'
LABELS = ['red', 'green', 'blue']
READY = ' a run'


def log_softmax(logits) -> np.ndarray:
    z = np.asarray(logits, float)
    return z - z.max() - math.log(np.exp(z - z.max()).sum())


def ros_arguments(namespace: str = '/robot_1', **parameters) -> list[str]:
    # With `auto`, the node resubscribes once it discovers its publishers, and may miss a frame.
    values = {'subject': 'sign', 'labels': LABELS, 'reliability': 'best_effort'} | parameters
    arguments = ['--ros-args', '-r', f'__ns:={namespace}']
    for name, given in values.items():
        if given is not None:
            arguments += ['-p', f'{name}:={json.dumps(given)}']
    return arguments


def start(processes: ProcessGroup, namespace: str = '/robot_1', **parameters) -> Process:
    """Start an inference_node without waiting for it."""
    command = [sys.executable, '-m', InferenceNode.__module__]
    return processes.start([*command, *ros_arguments(namespace, **parameters)], NODE)


def image(pixels, encoding: str = 'rgb8', padding: int = 0, stamp: tuple[int, int] = (5, 6)):
    pixels = np.asarray(pixels, np.uint8)
    height, width = pixels.shape[:2]
    row = pixels.reshape(height, -1)
    data = np.pad(row, ((0, 0), (0, padding)), constant_values=99)
    message = Image(height=height, width=width, encoding=encoding, step=data.shape[1])
    message.header.stamp.sec, message.header.stamp.nanosec = stamp
    message.header.frame_id = 'camera'
    message.data = array('B', data.tobytes())
    return message


def solid(red: int, green: int, blue: int, height: int = 6, width: int = 5) -> np.ndarray:
    return np.full((height, width, 3), (red, green, blue), np.uint8)


@pytest.fixture
def model(tmp_path) -> Path:
    """A model that outputs 10 times the mean of each colour channel (0..1)."""
    return mean_colour_model(tmp_path / 'mean.onnx', ['n', 3, 8, 8])


@pytest.fixture
def passing(tmp_path) -> Path:
    """A model that outputs its three inputs unchanged."""
    return passing_model(tmp_path / 'passing.onnx', [1, 3])


@pytest.fixture
def shares(tmp_path) -> Path:
    """A model that divides its three inputs by their sum."""
    nodes = [helper.make_node('ReduceSum', ['x'], ['sum'])]
    nodes.append(helper.make_node('Div', ['x', 'sum'], ['y']))
    return save_model(tmp_path / 'shares.onnx', nodes, [value('x', [1, 3])], [value('y', [1, 3])])


@pytest.fixture
def probe(ros_environment):
    with NodeProbe('/robot_1') as it:
        yield it


def counters(diagnostics: list[DiagnosticArray]) -> dict[str, str]:
    """Return the values of the newest diagnostics."""
    if not diagnostics:
        return {}
    return {pair.key: pair.value for pair in diagnostics[-1].status[0].values}


class Sensor:
    """A sensor publisher whose QoS matches the node's subscription."""

    def __init__(
        self, probe: NodeProbe, kind: type, topic: str = 'image', qos=qos_profile_sensor_data
    ) -> None:
        self._probe = probe
        self._publisher = probe.publisher(kind, topic, qos)
        self.beliefs = probe.collect(Belief, 'belief')
        self.diagnostics = probe.collect(DiagnosticArray, '/diagnostics')

    def ready(self, first=None) -> None:
        """
        Wait until publishers and subscriptions are matched.

        :param first: message to resend until a belief arrives, which proves that both ends of the
            sensor topic are matched. The resulting beliefs are discarded.
        """
        self._probe.wait_for_subscriber(self._publisher)
        self._probe.wait_for(lambda: self._probe.node.count_publishers('/robot_1/belief'))
        # The checks above cover only this side; a response proves that the node has discovered us.
        self._probe.get_parameter(NODE, 'subject')
        if first is not None:
            self.answer(first)
            self._probe.turn(0.3)
            self.beliefs.clear()

    def send(self, message) -> None:
        self._publisher.publish(message)

    def answer(self, message) -> Belief:
        """Resend a message until a belief arrives, and return the first one."""
        known = len(self.beliefs)

        def answered() -> bool:
            self._publisher.publish(message)
            self._probe.turn(0.1)
            return len(self.beliefs) > known

        self._probe.wait_for(answered)
        return self.beliefs[known]

    def wait_for_counter(self, name: str, at_least: int = 1) -> dict[str, str]:
        self._probe.wait_for(lambda: int(counters(self.diagnostics).get(name, 0)) >= at_least)
        return counters(self.diagnostics)


# -- correct outputs -------------------------------------------------------------------------------


def test_image_yields_a_belief_with_correct_log_likelihoods(processes, probe, model):
    start(processes, model=str(model), temperature=2.0).wait_for_output(READY)
    sensor = Sensor(probe, Image)
    sensor.ready()
    before = time.time()
    now = probe.node.get_clock().now().to_msg()
    belief = sensor.answer(image(solid(255, 102, 0), padding=3, stamp=(now.sec, now.nanosec)))
    assert np.allclose(belief.log_likelihood, log_softmax([5.0, 2.0, 0.0]), atol=1e-4)
    assert (belief.header.stamp, belief.header.frame_id) == (now, 'camera')
    assert (belief.robot, belief.subject, belief.sequence) == ('robot_1', 'sign', 1)
    assert belief.labels == LABELS
    assert belief.labels_hash == labels_hash(LABELS)
    assert belief.model_hash == hash_file(model)
    assert 0.0 < belief.latency <= time.time() - before
    # If the first image was sent more than once, late beliefs for it may still arrive.
    blue = image(solid(0, 0, 255)[..., ::-1], 'bgr8')
    probe.wait_for(lambda: sensor.answer(blue).header.stamp == blue.header.stamp)
    second = sensor.beliefs[-1]
    assert int(np.argmax(second.log_likelihood)) == LABELS.index('blue')
    assert [each.sequence for each in sensor.beliefs] == [*range(1, len(sensor.beliefs) + 1)]


def test_single_output_yields_a_belief(processes, probe, tmp_path):
    path = linear_model(tmp_path / 'door.onnx', [1, 3, 1, 1], np.float32([[3], [-3], [0]]))
    node = start(processes, model=str(path), labels=['closed', 'open'], output_kind='logits')
    node.wait_for_output(READY)
    sensor = Sensor(probe, Image)
    sensor.ready()
    belief = sensor.answer(image(solid(255, 0, 0)))
    assert np.allclose(belief.log_likelihood, log_softmax([0.0, 3.0]), atol=1e-4)


def test_compressed_image_is_classified_with_labels_from_a_file(processes, probe, model, tmp_path):
    names = tmp_path / 'names.txt'
    names.write_text('\n'.join(LABELS))
    parameters = {'labels': [], 'labels_file': str(names), 'input': 'compressed_image'}
    start(processes, model=str(model), **parameters).wait_for_output(READY)
    sensor = Sensor(probe, CompressedImage, 'image/compressed')
    sensor.ready()
    buffer = io.BytesIO()
    Pillow.fromarray(solid(0, 255, 51)).save(buffer, 'PNG')
    message = CompressedImage(format='png', data=array('B', buffer.getvalue()))
    belief = sensor.answer(message)
    assert np.allclose(belief.log_likelihood, log_softmax([0.0, 10.0, 2.0]), atol=1e-4)
    # A frame without a stamp gets its arrival time, and is counted.
    assert belief.header.stamp.sec > 0
    assert abs(belief.latency) < WAIT_S
    sensor.send(CompressedImage(format='png', data=array('B', buffer.getvalue()[:40])))
    said = sensor.wait_for_counter('malformed')
    assert int(said['unstamped']) >= 1
    assert 'no JPEG or PNG' in said['last_error']


def test_a_compressed_bayer_image_has_colour_or_a_warning(processes, probe, model):
    node = start(processes, model=str(model), input='compressed_image')
    node.wait_for_output(READY)
    sensor = Sensor(probe, CompressedImage, 'image/compressed')
    sensor.ready()
    mosaic, buffer = np.zeros((16, 16), np.uint8), io.BytesIO()
    mosaic[::2, ::2] = 255
    Pillow.fromarray(mosaic).save(buffer, 'PNG')
    data = array('B', buffer.getvalue())
    belief = sensor.answer(CompressedImage(format='bayer_rggb8; png compressed ', data=data))
    assert np.allclose(belief.log_likelihood, log_softmax([10.0, 0.0, 0.0]), atol=1e-3)
    sensor.answer(CompressedImage(format='bayer_rggb8; jpeg compressed mono8', data=data))
    node.wait_for_output('converts its bayer_rggb8 images to gray')


def test_laser_scan_yields_a_belief(processes, probe, passing):
    start(processes, model=str(passing), input='laser_scan').wait_for_output(READY)
    sensor = Sensor(probe, LaserScan, 'scan')
    sensor.ready()
    scan = LaserScan(range_min=0.5, range_max=4.0, ranges=[math.inf, 0.1, 2.0])
    belief = sensor.answer(scan)
    assert np.allclose(belief.log_likelihood, log_softmax([4.0, 4.0, 2.0]), atol=1e-5)


def test_tensor_input_yields_a_prior_corrected_belief_without_labels(processes, probe, shares):
    start(
        processes,
        model=str(shares),
        input='tensor',
        topic='features',
        prior=[0.5, 0.25, 0.25],
        output_kind='probabilities',
        send_labels=False,
    ).wait_for_output(READY)
    sensor = Sensor(probe, Float32MultiArray, 'features')
    sensor.ready(Float32MultiArray(data=[0.5, 0.5, 0.0]))
    message = Float32MultiArray(data=[9.0, 0.5, 0.3, 0.2])
    message.layout.data_offset = 1
    belief = sensor.answer(message)
    wanted = np.array([0.5 / 0.5, 0.3 / 0.25, 0.2 / 0.25])
    assert np.allclose(belief.log_likelihood, np.log(wanted / wanted.sum()), atol=1e-5)
    assert list(belief.labels) == []
    assert belief.labels_hash == labels_hash(LABELS)


def test_each_tracked_object_gets_its_own_subject(processes, probe, passing):
    start(
        processes,
        model=str(passing),
        input='laser_scan',
        topic='crops',
        subject_from='frame_id',
        rate_max=0.0,
    ).wait_for_output(READY)
    sensor = Sensor(probe, LaserScan, 'crops')
    sensor.ready()
    names = [f'object_{n}' for n in range(6)]

    def seen() -> set[str]:
        for n, name in enumerate(names):
            scan = LaserScan(range_min=0.0, range_max=9.0, ranges=[float(n), 1.0, 1.0])
            scan.header.frame_id = name
            sensor.send(scan)
        probe.turn(0.2)
        return {belief.subject for belief in sensor.beliefs}

    probe.wait_for(lambda: seen() == {f'sign/{name}' for name in names})
    for belief in sensor.beliefs:
        number = float(belief.subject.rsplit('_', 1)[1])
        assert np.allclose(belief.log_likelihood, log_softmax([number, 1.0, 1.0]), atol=1e-5)


# -- newest wins ----------------------------------------------------------------------------------


def test_frame_burst_keeps_only_the_newest_frame(processes, probe, model):
    start(processes, model=str(model), rate_max=2.0).wait_for_output(READY)
    sensor = Sensor(probe, Image)
    sensor.ready()
    sensor.answer(image(solid(0, 0, 0)))
    begun, last = time.monotonic(), 0
    # DDS drops the frames that a stalled node does not take, so the burst has no fixed length.
    while int(counters(sensor.diagnostics).get('superseded', 0)) < 20 or last < 60:
        assert time.monotonic() < begun + WAIT_S
        last += 1
        sensor.send(image(solid(1, 0, 0), stamp=(1000, last)))
        probe.turn(0.005)
    stamps = lambda: [b.header.stamp.nanosec for b in sensor.beliefs if b.header.stamp.sec == 1000]
    probe.wait_for(lambda: last in stamps())
    probe.turn(1.2)
    assert stamps()[-1] == last
    assert stamps() == sorted(stamps())
    # The rate stays at two per second: the frames in between were superseded, not queued.
    assert len(stamps()) <= 2 + 2 * (time.monotonic() - begun)

    def settled() -> bool:
        # The newest diagnostics may predate the last belief.
        said = counters(sensor.diagnostics)
        return int(said['received']) == int(said['published']) + int(said['superseded'])

    probe.wait_for(settled)


def test_inference_rate_is_limited_by_the_byte_budget(processes, probe, model):
    start(processes, model=str(model), rate_max=20.0).wait_for_output(READY)
    sensor = Sensor(probe, Image)
    sensor.ready()
    latched = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
    flow = probe.publisher(FlowControl, 'flow', latched)
    probe.wait_for_subscriber(flow)

    def rate(seconds: float, renewed: FlowControl | None = None) -> float:
        known, begun = len(sensor.beliefs), time.time()
        while time.time() < begun + seconds:
            if renewed is not None:
                flow.publish(renewed)
            now = probe.node.get_clock().now().to_msg()
            sensor.send(image(solid(1, 2, 3), stamp=(now.sec, now.nanosec)))
            probe.turn(0.01)
        took = time.time() - begun
        # Count by creation time, because older beliefs may have been queued in this probe.
        stamps = [(each.header.stamp, each.latency) for each in sensor.beliefs[known:]]
        made = [stamp.sec + 1e-9 * stamp.nanosec + latency for stamp, latency in stamps]
        return sum(moment > begun for moment in made) / took

    def renew_until_reported(limit: FlowControl) -> None:
        # A limit that is sent once may expire between two diagnostics.
        def reported() -> bool:
            flow.publish(limit)
            said = counters(sensor.diagnostics).get('rate_max_of_budget_hz')
            return said == f'{limit.belief_rate_max:g}'

        probe.wait_for(reported)

    # Even on a loaded machine, the rate exceeds the budget that is set below.
    probe.wait_for(lambda: rate(1.0) > 4.0)
    # A limit for another robot and a NaN limit are both ignored.
    flow.publish(FlowControl(robot='robot_2', belief_rate_max=1.0))
    flow.publish(FlowControl(robot='robot_1', belief_rate_max=math.nan))
    limit = FlowControl(robot='robot_1', belief_rate_max=2.0)
    renew_until_reported(limit)
    assert counters(sensor.diagnostics)['rate_max_hz'] == '20'
    assert rate(3.0, renewed=limit) <= 2.5
    # A limit above the node's own `rate_max` has no effect.
    flow.publish(FlowControl(robot='robot_1', belief_rate_max=50.0))
    probe.wait_for(lambda: rate(1.0) > 4.0)
    assert rate(1.5) <= 22.0
    # A limit that is not renewed expires.
    renew_until_reported(FlowControl(robot='robot_1', belief_rate_max=0.2))
    probe.wait_for(lambda: rate(1.0) > 4.0)


# -- runtime errors --------------------------------------------------------------------------------


def test_non_finite_model_outputs_are_dropped_and_counted(processes, probe, passing):
    node = start(processes, model=str(passing), input='tensor', topic='features')
    node.wait_for_output(READY)
    sensor = Sensor(probe, Float32MultiArray, 'features')
    sensor.ready(Float32MultiArray(data=[0.0, 0.0, 1.0]))
    for number, bad in enumerate((math.nan, math.inf, -math.inf), 1):
        sensor.send(Float32MultiArray(data=[0.0, bad, 1.0]))
        # Send one at a time, because a newer frame replaces a waiting one.
        said = sensor.wait_for_counter('non_finite', number)
    # If the first frame was sent more than once, a late belief for it may still arrive.
    first = log_softmax([0.0, 0.0, 1.0])
    assert all(np.allclose(b.log_likelihood, first, atol=1e-5) for b in sensor.beliefs)
    assert 'nan or infinity' in said['last_error']
    statuses = [status for one in sensor.diagnostics for status in one.status]
    troubled = [status for status in statuses if status.level != DiagnosticStatus.OK]
    # Before the first frame, the node may have reported missing input.
    dropped = 'answer dropped: the model answered with nan or infinity'
    assert any(dropped in status.message for status in troubled)
    sensor.answer(Float32MultiArray(data=[0.0, 2.0, 1.0]))
    node.wait_for_output('answer dropped')
    node.wait_for_output('frames on /robot_1/features are usable now')


def test_malformed_frames_are_dropped_and_counted(processes, probe, model):
    node = start(processes, model=str(model))
    node.wait_for_output(READY)
    sensor = Sensor(probe, Image)
    sensor.ready(image(solid(0, 0, 0)))
    liars = [image(solid(1, 2, 3)) for _ in range(6)]
    liars[0].encoding = 'jpeg2000'
    liars[1].height = 4_000_000_000
    liars[2].step = 1
    liars[3].width = liars[3].height = 0
    liars[4].data = array('B', b'abc')
    liars[5].header.stamp.sec = -5
    liars[5].header.stamp.nanosec = 4_000_000_000
    for number, message in enumerate(liars, 1):
        sensor.send(message)
        # Send one at a time, because a newer frame replaces a waiting one.
        said = sensor.wait_for_counter('malformed', min(number, 5))
    assert said['malformed'] == '5'
    assert '3 bytes of data where 90 are needed' in said['last_error']
    # The last message is a valid image with an invalid stamp.
    probe.wait_for(lambda: sensor.beliefs)
    assert sensor.beliefs[0].header.stamp.sec > 0
    assert node.alive


def test_wrong_output_kind_is_reported(processes, probe, shares):
    node = start(
        processes, model=str(shares), input='tensor', topic='features', output_kind='probabilities'
    )
    node.wait_for_output(READY)
    sensor = Sensor(probe, Float32MultiArray, 'features')
    sensor.ready(Float32MultiArray(data=[0.5, 0.5, 0.0]))
    sensor.send(Float32MultiArray(data=[3.0, -2.0, 1.0]))
    said = sensor.wait_for_counter('invalid')
    assert 'set output_kind to what the model gives' in said['last_error']


def is_blind(status: DiagnosticStatus) -> bool:
    return bool(update_from_message(status).problem)


def test_silent_sensor_is_reported_as_stale(processes, probe, model):
    node = start(processes, model=str(model), input_timeout=1.0)
    node.wait_for_output(READY)
    diagnostics = probe.collect(DiagnosticArray, '/diagnostics')
    told = probe.collect(DiagnosticStatus, 'inference_status')
    stale = lambda: [
        s for array in diagnostics for s in array.status if s.level == DiagnosticStatus.STALE
    ]
    status = probe.wait_for(stale)[0]
    assert 'no frame on /robot_1/image for' in status.message
    # The problem is logged, and reported to the robot's consensus_node.
    node.wait_for_output('is there a camera that publishes it?')
    probe.wait_for(lambda: any(map(is_blind, told)))
    update = next(update_from_message(each) for each in told if is_blind(each))
    assert update.subject == 'sign' and 'no frame on /robot_1/image for' in update.problem
    assert status.name == 'robot_1/inference_node: inference of sign'
    assert status.hardware_id == 'robot_1'


@produces('provider-fallback')
def test_execution_provider_fallback_raises_a_warning(processes, probe, model):
    node = start(
        processes,
        model=str(model),
        providers=['CUDAExecutionProvider', 'CPUExecutionProvider'],
        input_timeout=0.0,
    )
    node.wait_for_output('running on CPUExecutionProvider: CUDAExecutionProvider')
    diagnostics = probe.collect(DiagnosticArray, '/diagnostics')
    probe.wait_for(lambda: diagnostics)
    assert diagnostics[0].status[0].level == DiagnosticStatus.WARN
    assert 'CUDAExecutionProvider' in counters(diagnostics)['fallback']
    (finding,) = findings_from_text(counters(diagnostics)['findings'])
    assert finding.text.startswith('running on CPUExecutionProvider: CUDAExecutionProvider')


def test_beliefs_continue_while_engines_of_the_first_and_a_pushed_file_are_built(
    processes, probe, model, tmp_path, monkeypatch
):
    gpu = FakeGpu(tmp_path / 'gpu', monkeypatch)
    gpu.set('building')
    # The stand-in needs a new interpreter, and not a fork.
    command = ['env', *map('='.join, gpu.variables.items()), sys.executable, '-m']
    arguments = ros_arguments(model=str(model), providers=list(PROVIDERS), input_timeout=0.0)
    node = processes.start([*command, InferenceNode.__module__, *arguments])
    sensor = Sensor(probe, Image)
    red = image(solid(255, 0, 0))
    sensor.ready(red)
    probe.wait_for(lambda: gpu.builders)
    sensor.answer(red)
    probe.wait_for(lambda: 'has no engine yet' in counters(sensor.diagnostics).get('fallback', ''))
    gpu.clear('building')
    probe.wait_for(lambda: counters(sensor.diagnostics)['fallback'] == '')

    gpu.set('building')
    pushed = mean_colour_model(tmp_path / 'pushed.onnx', ['n', 3, 4, 4])
    offer = {'revision': 7, 'path': str(pushed)}
    statuses = probe.collect(String, 'model_status')
    publisher = probe.publisher(String, 'model_assignments', latched_qos(1))
    publisher.publish(String(data=json.dumps({'mean': {'candidate': offer, 'time_max_s': 60.0}})))
    probe.wait_for(lambda: statuses and 'building a TensorRT engine' in statuses[-1].data)
    assert sensor.answer(red).model_hash == hash_file(model)
    gpu.clear('building')
    probe.wait_for(lambda: json.loads(statuses[-1].data)['accepted'])
    publisher.publish(String(data=json.dumps({'mean': {'current': offer}})))
    probe.wait_for(lambda: counters(sensor.diagnostics)['model_hash'] == hash_file(pushed))

    assert counters(sensor.diagnostics)['fallback'] == ''
    assert len(gpu.builders) == 2 and node.pid not in gpu.builders


# -- parameters -----------------------------------------------------------------------------------


def test_dynamic_parameters_change_at_runtime_and_others_are_rejected(processes, probe, passing):
    start(processes, model=str(passing), input='tensor', topic='features').wait_for_output(READY)
    sensor = Sensor(probe, Float32MultiArray, 'features')
    sensor.ready()
    message = Float32MultiArray(data=[4.0, 0.0, 0.0])
    assert np.allclose(sensor.answer(message).log_likelihood, log_softmax([4, 0, 0]), atol=1e-5)
    assert probe.set_parameter(NODE, 'temperature', 4.0).successful
    # Frames already in flight still use the old temperature.
    after = log_softmax([1, 0, 0])
    probe.wait_for(lambda: np.allclose(sensor.answer(message).log_likelihood, after, atol=1e-5))
    assert probe.set_parameter(NODE, 'send_labels', False).successful
    probe.wait_for(lambda: not sensor.answer(message).labels)
    refused = probe.set_parameter(NODE, 'model', '/tmp/other.onnx')
    assert not refused.successful
    assert 'cannot change while the node is configured' in refused.reason
    refused = probe.set_parameter(NODE, 'temperature', -1.0)
    assert not refused.successful
    assert probe.get_parameter(NODE, 'temperature') == 4.0

    # A tuned temperature overrides the parameter, but was not fitted to a pushed file.
    tuning = json.dumps({NODE: {'temperature': 2.0}})
    probe.publisher(String, 'model_calibration', latched_qos(1)).publish(String(data=tuning))
    tuned = log_softmax([2, 0, 0])
    probe.wait_for(lambda: np.allclose(sensor.answer(message).log_likelihood, tuned, atol=1e-5))
    push = json.dumps({passing.stem: {'current': {'revision': 7, 'path': str(passing)}}})
    probe.publisher(String, 'model_assignments', latched_qos(1)).publish(String(data=push))
    probe.wait_for(lambda: np.allclose(sensor.answer(message).log_likelihood, after, atol=1e-5))


def test_tuned_preprocessing_applies_without_a_restart(processes, probe, model):
    node = start(processes, model=str(model), blind_camera='ignore')
    node.wait_for_output(READY)
    sensor = Sensor(probe, Image)
    red = image(solid(255, 0, 0))
    sensor.ready(red)
    tunings = probe.publisher(String, 'model_calibration', latched_qos(1))

    def tune(keys, logits):
        tunings.publish(String(data=json.dumps({NODE: keys})))
        wanted = log_softmax(logits)
        probe.wait_for(lambda: np.allclose(sensor.answer(red).log_likelihood, wanted, atol=1e-4))

    tune({'color': 'bgr', 'std': [2.0]}, [0, 0, 5])
    tune({}, [10, 0, 0])
    tunings.publish(String(data=json.dumps({NODE: {'color': 'gray'}})))
    node.wait_for_output('color = gray')
    sensor.send(red)
    node.wait_for_output('the tuned preprocessing does not fit the model')


def test_misspelt_parameter_logs_a_suggestion(processes, model):
    node = start(processes, model=str(model), temprature=2.0)
    node.wait_for_output('unknown parameter temprature has no effect; did you mean temperature?')


def test_qos_can_be_overridden(processes, probe, model):
    start(
        processes,
        model=str(model),
        **{'qos_overrides./robot_1/image.subscription.reliability': 'reliable'},
    ).wait_for_output(READY)
    found = probe.wait_for(lambda: probe.node.get_subscriptions_info_by_topic('/robot_1/image'))
    assert found[0].qos_profile.reliability.name == 'RELIABLE'
    beliefs = probe.wait_for(lambda: probe.node.get_publishers_info_by_topic('/robot_1/belief'))
    assert beliefs[0].qos_profile.reliability.name == 'RELIABLE'


def test_auto_reliability_follows_the_qos_of_the_camera_publishers(processes, probe, model):
    node = start(processes, model=str(model), reliability='auto', blind_camera='ignore')
    node.wait_for_output(READY)
    sensor = Sensor(probe, Image, qos=1)

    def wait_until(reliability: str) -> None:
        def asked() -> set[str]:
            found = probe.node.get_subscriptions_info_by_topic('/robot_1/image')
            return {info.qos_profile.reliability.name for info in found}

        probe.wait_for(lambda: asked() == {reliability})

    wait_until('RELIABLE')
    sensor.ready(image(solid(0, 0, 0)))
    for number in range(1, 11):  # 0.9 MB each, of which best effort loses nearly all
        sensor.send(image(solid(number, 0, 0, 480, 640), stamp=(number, 0)))
        probe.wait_for(lambda: [b.header.stamp.sec for b in sensor.beliefs][-1:] == [number])  # noqa: B023 -- called at once
    # A reliable subscription would not match this best-effort publisher.
    late = Sensor(probe, Image)
    wait_until('BEST_EFFORT')
    late.answer(image(solid(1, 2, 3)))


# -- lifecycle ------------------------------------------------------------------------------------


def test_lifecycle_transitions_work_through_services(processes, probe, model, tmp_path):
    node = start(processes, model=str(tmp_path / 'missing.onnx'), autostart=False)
    sensor = Sensor(probe, Image)
    assert probe.state(NODE) == 'unconfigured'
    # A failed configure logs the reason, and can be retried after a fix.
    assert not probe.change_state(NODE, Transition.TRANSITION_CONFIGURE)
    node.wait_for_output('missing.onnx does not exist')
    assert probe.state(NODE) == 'unconfigured'
    assert probe.set_parameter(NODE, 'model', str(model)).successful
    for _ in range(2):  # twice, to check that cleanup destroys everything
        assert probe.change_state(NODE, Transition.TRANSITION_CONFIGURE)
        assert probe.state(NODE) == 'inactive'
        sensor.ready()
        known = len(sensor.beliefs), len(sensor.diagnostics)
        for _ in range(15):
            sensor.send(image(solid(1, 2, 3)))
            probe.turn(0.1)
        assert (len(sensor.beliefs), len(sensor.diagnostics)) == known, 'an inactive node spoke'
        assert probe.change_state(NODE, Transition.TRANSITION_ACTIVATE)
        sensor.answer(image(solid(1, 2, 3)))
        probe.wait_for(lambda: len(sensor.diagnostics) > known[1])  # noqa: B023 -- called at once
        assert probe.change_state(NODE, Transition.TRANSITION_DEACTIVATE)
        probe.turn(0.3)
        known = len(sensor.beliefs), len(sensor.diagnostics)
        sensor.send(image(solid(1, 2, 3)))
        probe.turn(1.3)
        assert (len(sensor.beliefs), len(sensor.diagnostics)) == known, 'an inactive node spoke'
        assert probe.change_state(NODE, Transition.TRANSITION_CLEANUP)
        assert probe.state(NODE) == 'unconfigured'
        probe.wait_for(lambda: not probe.node.count_publishers('/robot_1/belief'))
    request = probe.change_state(NODE, Transition.TRANSITION_UNCONFIGURED_SHUTDOWN)
    assert request
    assert node.wait() == 0
    assert 'Traceback' not in node.output


@pytest.mark.parametrize('number', rest_in_soak([signal.SIGTERM, signal.SIGINT]))
def test_inference_node_exits_cleanly_on_a_signal_under_load(processes, probe, model, number):
    node = start(processes, model=str(model), rate_max=0.0)
    node.wait_for_output(READY)
    sensor = Sensor(probe, Image)
    sensor.ready()
    sensor.answer(image(solid(1, 2, 3)))
    for _ in range(50):
        sensor.send(image(solid(1, 2, 3)))
    node._child.send_signal(number)
    assert node.wait() == 0
    assert 'Traceback' not in node.output


def test_idle_inference_node_sleeps(processes, model):
    node = start(processes, model=str(model))
    node.wait_for_output(READY)
    time.sleep(1.0)

    assert_idle(threads_of(node.pid), wake_ups_per_s_max=50, seconds=3.0)


# -- startup errors --------------------------------------------------------------------------------


def bad_starts() -> dict[str, tuple[dict, str]]:
    """Return parameters with which the node is created but cannot be configured, and why."""
    return {
        'missing': (
            {'model': '/nowhere/m.onnx'},
            'model /nowhere/m.onnx does not exist: set model',
        ),
        'truncated': ({'model': 'TRUNCATED'}, 'is not an ONNX model that onnxruntime'),
        'no onnx': ({'model': 'TEXT'}, 'is not an ONNX model that onnxruntime'),
        'hash': ({'model_hash': 'a' * 64}, 'but model_hash asks for aaaa'),
        'labels': ({'labels': ['a', 'b']}, 'labels has 2 entries, but'),
        'no labels': ({'labels': []}, 'labels has 0 entries'),
        'no labels file': (
            {'labels': [], 'labels_file': '/nowhere/names.txt'},
            "labels_file is '/nowhere/names.txt', but there is no file",
        ),
        'layout': ({'layout': 'nhwc'}, "input 'x' of the model has shape [n, 3, 8, 8]"),
        'subject': ({'subject': ''}, 'subject is empty'),
        'provider': ({'providers': ['cuda']}, "did you mean 'CUDAExecutionProvider'"),
    }


@pytest.mark.parametrize('case', bad_starts())
def test_invalid_settings_are_configuration_errors(case, probe, model):
    changes, said = bad_starts()[case]
    parameters = {'model': str(model)} | changes
    if parameters['model'] == 'TRUNCATED':
        data = model.read_bytes()
        model.write_bytes(data[: len(data) // 2])
        parameters['model'] = str(model)
    elif parameters['model'] == 'TEXT':
        model.write_text('this is no model')
        parameters['model'] = str(model)
    node = InferenceNode(context=probe.context, cli_args=ros_arguments(**parameters))
    try:
        with pytest.raises(StartError, match=re.escape(said)):
            node.start()
        assert node.exit_code == EXIT_CONFIGURATION
    finally:
        node.end()
        node.destroy_node()


@pytest.mark.parametrize(
    ('changes', 'said'),
    [
        ({'model': None}, 'model is not set. Path of the ONNX model.'),
        ({'layout': 'nwch'}, "layout is 'nwch'"),
        ({'temperature': 0.0}, 'temperature is 0, but must be between 0.01 and 100'),
        ({'rate_max': 'fast'}, "rate_max is 'fast', but must be a number"),
        bad_starts()['missing'],
    ],
    ids=['no model', 'choice', 'range', 'type', 'missing'],
)
def test_startup_errors_are_reported_without_a_traceback(changes, said, processes, model):
    node = start(processes, **{'model': str(model)} | changes)
    assert node.wait() == EXIT_CONFIGURATION
    assert said in node.output
    assert 'Traceback' not in node.output


def test_missing_robot_name_is_a_configuration_error(processes, model):
    node = start(processes, '/', model=str(model))
    assert node.wait() == EXIT_CONFIGURATION
    assert 'set robot to the name of this robot' in node.output


def test_missing_parameter_file_is_reported_without_a_traceback(processes):
    node = processes.start(
        [
            sys.executable,
            '-m',
            'swarm_consensus.inference.node.inference_node',
            *('--ros-args', '--params-file', '/nowhere/robot.yaml'),
        ]
    )
    assert node.wait() == EXIT_CONFIGURATION
    assert '/nowhere/robot.yaml' in node.output
    assert 'Traceback' not in node.output


def test_repeated_image_with_a_new_stamp_renews_no_belief(processes, probe, model):
    start(processes, model=str(model)).wait_for_output(READY)
    sensor = Sensor(probe, Image)
    sensor.ready(image(solid(255, 0, 0)))
    first, second = np.random.default_rng(1).integers(0, 256, (2, 48, 48, 3))
    sensor.send(image(first, stamp=(10, 0)))
    probe.wait_for(lambda: 10 in [belief.header.stamp.sec for belief in sensor.beliefs])
    sensor.send(image(first, stamp=(11, 0)))
    sensor.wait_for_counter('blind')
    sensor.answer(image(second, stamp=(12, 0)))
    assert 11 not in [belief.header.stamp.sec for belief in sensor.beliefs]


# The thread that switches files stalls right after the new model is in use.
STALLED_SWITCH = """
import threading
from swarm_consensus.inference.node.inference_node import InferenceNode, main
switch = InferenceNode._switch_file
InferenceNode._switch_file = lambda *arguments: (switch(*arguments), threading.Event().wait())
main()
"""


def test_hash_of_a_pushed_file_is_never_reported_with_the_old_revision(
    processes, probe, model, tmp_path
):
    pushed = mean_colour_model(tmp_path / 'pushed.onnx', ['n', 3, 4, 4])
    node = processes.start([sys.executable, '-c', STALLED_SWITCH, *ros_arguments(model=str(model))])
    statuses = probe.collect(String, 'model_status')
    assignments = {'mean': {'current': {'revision': 7, 'path': str(pushed)}}}
    publisher = probe.publisher(String, 'model_assignments', latched_qos(1))
    publisher.publish(String(data=json.dumps(assignments)))

    probe.wait_for(lambda: statuses and hash_file(pushed) in statuses[-1].data)
    node.kill()

    revisions = {hash_file(model): 0, hash_file(pushed): 7}
    for status in (json.loads(each.data) for each in statuses):
        assert status['revision'] == revisions[status['sha256']]
