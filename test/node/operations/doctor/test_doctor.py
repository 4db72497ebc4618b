"""Each test breaks a real swarm in one way; `swarm doctor` reports that finding and no other."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator, Sequence
import json
from pathlib import Path
import subprocess
import sys
import time
from urllib.request import urlopen

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from geometry_msgs.msg import TransformStamped
import numpy as np
import pytest
from rclpy.qos import qos_profile_sensor_data
from rosgraph_msgs.msg import Clock
from sensor_msgs.msg import CompressedImage, Image
from swarm_testing.commands import swarm
from swarm_testing.dashboard import Served
from swarm_testing.doctor_fleet import SUBJECTS, Fleet, healthy, meanwhile, until
from swarm_testing.monitoring import eventually
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import answering_model
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.released import SECOND_RELEASE, sources_of
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.health.finding import Finding, Severity, findings_from_text
from swarm_consensus.core.processes.domains import reserve_domain_id
from swarm_consensus.core.ros.qos import latched_qos

CAMERA = 'inference: [{subject: sign, model: m.onnx, topic: camera/image, input_timeout: 1 s}]\n'
DETECTOR = 'inference: [{task: detection, model: m.onnx, topic: camera/image}]\n'
CLOCK_AHEAD = 'import time; now = time.time_ns; time.time_ns = lambda: now() + 30 * 10**9'
OTHER_VERSION = """
from swarm_consensus.core.settings import version
version.package_version = lambda: '0.0.1'
"""
WRITES = """
import os, time
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.storage.sqlite import SqliteStorage
write = SqliteStorage.write
def faulty(*arguments):
    {}
    write(*arguments)
SqliteStorage.write = faulty
"""


@pytest.fixture
def fleet(processes: ProcessGroup, tmp_path: Path) -> Fleet:
    return Fleet(processes, tmp_path)


@pytest.fixture
def probe(ros_environment: dict[str, str]) -> Iterator[NodeProbe]:
    with NodeProbe('/robot_1') as it:
        yield it


# -- the swarm -------------------------------------------------------------------------------------


def test_doctor_reports_nothing_for_a_healthy_swarm(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2, 3)
    fleet.wait()
    until(healthy(3), fleet.file, ignore=())


def test_doctor_without_a_station_does_not_report_live_peers_as_absent(fleet: Fleet) -> None:
    with reserve_domain_id() as link, reserve_domain_id() as graph:
        network = f'link: private, link_domain_id: {link}'
        fleet.write(2, SUBJECTS + 'keys: {folder: keys}\n', network)
        assert swarm('keys', str(fleet.file))[0] == 0
        fleet.start(1)
        fleet.start(2, environment={'ROS_DOMAIN_ID': str(graph)})
        fleet.wait()
        for words in ([fleet.file], []):
            result = until(healthy(1), *words)
            assert any('of robot_2: alive, but only a station' in x for x in result.unexamined)
        fleet.nodes['robot_2/consensus_node'].kill()
        assert fleet.only('robot-absent').robots == ('robot_2',)


def test_doctor_escalates_from_warning_to_error_as_voters_are_lost(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2, 3)
    fleet.wait()
    fleet.nodes['robot_3/consensus_node'].kill()
    found = fleet.only('robot-absent', lambda x: 'the loss of one more voter' in x.text)
    assert (found.robots, found.severity) == (('robot_3',), Severity.WARNING)
    fleet.nodes['robot_2/consensus_node'].kill()
    found = fleet.only('robot-absent', lambda x: 'as a result, no quorum' in x.text)
    assert (found.robots, found.severity) == (('robot_2', 'robot_3'), Severity.ERROR)


def test_doctor_reports_a_lagging_robot(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2)
    fleet.wait()
    flag = fleet.directory / 'refuse'
    fleet.start(3, patch=WRITES.format(f'if os.path.exists("{flag}"): raise StorageFull("", "")'))
    fleet.wait()
    flag.touch()
    fleet.put()
    assert fleet.only('no-progress').robots == ('robot_3',)


def test_doctor_reports_a_fleet_too_large_for_its_byte_budget(fleet: Fleet) -> None:
    fleet.write(3, SUBJECTS + 'consensus: {radio_bytes_per_second: 10000}\n')
    fleet.start(1, 2, 3)
    fleet.wait()
    found = fleet.only('fleet-too-large')
    assert str(found) in swarm('check', str(fleet.file))[2]


# -- settings, models and versions -----------------------------------------------------------------


def test_doctor_reports_differing_settings(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2)
    fleet.write(3, SUBJECTS.replace(']}', '], confidence: 0.51}'))
    fleet.start(3)
    fleet.wait()
    found = fleet.only('settings-differ')
    assert 'confidence' in found.text and 'robot_3' in f'{found.robots} {found.text}'


def test_doctor_reports_differing_models(fleet: Fleet, probe: NodeProbe) -> None:
    for number in (1, 2):
        # A file for each robot, since both nodes of a robot read it, each at its own start.
        name = f'm{number}.onnx'
        fleet.model(number, name)
        fleet.write(2, SUBJECTS + CAMERA.replace('camera/image', '/camera').replace('m.onnx', name))
        fleet.start(number)
    fleet.wait()
    camera = probe.publisher(Image, '/camera')
    meanwhile(probe, lambda: camera.publish(image(probe)), lambda: fleet.only('models-differ'))


def test_doctor_reports_differing_versions(fleet: Fleet) -> None:
    fleet.write(2)
    fleet.start(1)
    fleet.start(2, patch=OTHER_VERSION)
    fleet.wait()
    assert 'the version of robot_2 (0.0.1' in fleet.only('versions-differ').text


def test_doctor_lists_checks_skipped_for_an_older_release(fleet: Fleet, repository: Path) -> None:
    fleet.write(2)
    fleet.start(1)
    fleet.start(2, environment=sources_of(SECOND_RELEASE, repository, fleet.directory / 'old'))
    fleet.wait()
    result = until(lambda x: x.codes == ['settings-not-compared'], fleet.file)
    for what in ('the findings of robot_2', 'the clock of robot_2'):
        assert any(line.startswith(what) for line in result.unexamined)


# -- machines --------------------------------------------------------------------------------------


@pytest.mark.parametrize('link', ['shared', 'private', 'zenoh'])
def test_doctor_reports_clock_skew(fleet: Fleet, link: str) -> None:
    with reserve_domain_id() as domain:
        other = f'link: {link}, link_domain_id: {domain}'
        fleet.write(2, network='transport: udp' if link == 'shared' else other)
        fleet.start(1)
        fleet.start(2, patch=CLOCK_AHEAD)
        fleet.wait()
        found = fleet.only('clocks-apart')
    assert found.robots == ('robot_2',) and 's ahead of the others' in found.text


def test_doctor_does_not_report_simulated_time_as_clock_skew(
    fleet: Fleet, probe: NodeProbe
) -> None:
    fleet.write(1)
    fleet.start(1, use_sim_time=True)
    clock, start_ns = probe.publisher(Clock, '/clock'), time.monotonic_ns()

    def tick() -> None:
        message = Clock()
        message.clock.sec, message.clock.nanosec = divmod(time.monotonic_ns() - start_ns, 10**9)
        clock.publish(message)

    meanwhile(probe, tick, lambda: until(healthy(1), fleet.file))
    assert 'use_sim_time' in fleet.only('robot-absent').fix


def test_doctor_reports_a_slow_disk(fleet: Fleet) -> None:
    fleet.write(1)
    fleet.start(1, patch=WRITES.format('time.sleep(0.3)'))
    fleet.wait()
    assert fleet.only('disk-slow').robots == ('robot_1',)
    for _ in range(7):
        fleet.put()
    fleet.nodes['robot_1/consensus_node'].wait_for_output('disk writes take up to')
    fleet.only('disk-slow')


def test_doctor_reports_a_full_disk_as_the_cause_of_lag(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2)
    fleet.wait()
    fleet.start(3, mount=f'-t tmpfs -o size=12m tmpfs {fleet.storage}')
    fleet.wait()
    found = fleet.only('disk-full')
    assert (found.robots, found.severity) == (('robot_3',), Severity.WARNING)
    robot = fleet.nodes['robot_3/consensus_node']
    with pytest.raises(OSError, match='No space left'):
        Path(f'/proc/{robot.pid}/root{fleet.storage}/filler').write_bytes(bytes(12 << 20))

    async def write() -> None:
        # The database reuses the space that it has, so it fails only when it must grow.
        async with (
            asyncio.timeout(WAIT_S),
            SwarmClient.connect('robot_1', timeout=WAIT_S) as client,
        ):
            while 'the log has stopped' not in robot.output:
                await client.put('goal', bytes(30_000))

    asyncio.run(write())
    robot.wait_for_output('makes no progress')
    assert fleet.only('disk-full').severity is Severity.ERROR


def test_doctor_reports_storage_on_tmpfs(fleet: Fleet) -> None:
    fleet.write(1)
    fleet.start(1, mount=f'-t tmpfs -o size=1g tmpfs {fleet.storage}')
    fleet.wait()
    result = until(lambda x: x.codes == ['disk-temporary'], ignore=())
    assert 'tmpfs' in result.findings[0].text


@pytest.mark.parametrize(
    ('limit', 'code'), [('wmem_max', 'send-buffer-small'), ('rmem_max', 'receive-buffer-small')]
)
def test_doctor_reports_small_kernel_socket_buffers(fleet: Fleet, limit: str, code: str) -> None:
    fleet.write(2, network='static_peers: [127.0.0.1]')
    sysctl = fleet.directory / 'net'
    for name in ('core/wmem_max', 'core/rmem_max', 'ipv4/neigh/default/unres_qlen_bytes'):
        (sysctl / name).parent.mkdir(parents=True, exist_ok=True)
        (sysctl / name).write_text('2000' if name.endswith(limit) else '212992')
    fleet.start(1)
    # The limits hold for the whole machine, so only their files are replaced.
    fleet.start(2, mount=f'--bind {sysctl} /proc/sys/net')
    fleet.wait()
    found = fleet.only(code)
    assert found.robots == ('robot_2',) and f'sysctl -w net.core.{limit}=' in found.fix


# -- sensors ---------------------------------------------------------------------------------------


def image(probe: NodeProbe) -> Image:
    message = Image(height=2, width=2, encoding='rgb8', step=6, data=bytes(12))
    message.header.stamp = probe.node.get_clock().now().to_msg()
    return message


def write_detector(fleet: Fleet) -> None:
    answers = {'output0': np.array([[(8, 16, 24, 24, 0.9, 0)]], np.float32)}
    metadata = {'names': "{0: 'ball'}", 'end2end': 'True'}
    answering_model(fleet.directory / 'm.onnx', [1, 3, 32, 32], answers, metadata)
    fleet.write(1, SUBJECTS + DETECTOR)


def comparable(findings: Iterable[Finding]) -> list[tuple[tuple[str, str], str]]:
    return [(each.identity, each.fix) for each in findings]


def wait_for_top(fleet: Fleet, found: Finding) -> None:
    """Wait until `swarm top` shows this finding and no other."""
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'top', str(fleet.file), '--json']

    def shown() -> bool:
        result = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_S)
        findings = [] if result.returncode else json.loads(result.stdout)['findings']
        print(findings, result.stderr)
        return comparable(findings_from_text(json.dumps(findings))) == comparable([found])

    eventually(shown)


def wait_for_diagnostics(probe: NodeProbe, found: Finding, publish: Callable[[], object]) -> None:
    """Wait until a status on /diagnostics has this finding."""
    arrays = probe.collect(DiagnosticArray, '/diagnostics')

    def reported() -> bool:
        publish()
        values = (x for array in arrays for status in array.status for x in status.values)
        findings = (y for x in values if x.key == 'findings' for y in findings_from_text(x.value))
        return (found.identity, found.fix) in comparable(findings)

    probe.wait_for(reported)


def only_everywhere(
    fleet: Fleet,
    probe: NodeProbe,
    code: str,
    publish: Callable[[], object] = lambda: None,
    holds: Callable[[Finding], object] = bool,
) -> Finding:
    """Return the one finding of the doctor; `swarm top` and /diagnostics must have it too."""
    found = meanwhile(probe, publish, lambda: fleet.only(code, holds))
    meanwhile(probe, publish, lambda: wait_for_top(fleet, found))
    wait_for_diagnostics(probe, found, publish)
    return found


@pytest.mark.parametrize(
    ('code', 'kind', 'topic', 'words'),
    [
        ('topic-no-publisher', Image, 'camera/image_raw', ['are /robot_1/camera/image_raw']),
        ('topic-type', CompressedImage, 'camera/image', ['as sensor_msgs/msg/CompressedImage']),
        ('topic-qos', Image, 'camera/image', ['Best effort publisher', '/robot_1/probe']),
        ('topic-silent', Image, 'camera/image', ['has a publisher']),
    ],
    ids=['publisher', 'type', 'qos', 'silent'],
)
def test_doctor_reports_camera_topic_faults(
    fleet: Fleet, probe: NodeProbe, code: str, kind: type, topic: str, words: Sequence[str]
) -> None:
    fleet.model()
    reliable = ', reliability: reliable}' if code == 'topic-qos' else '}'
    fleet.write(1, SUBJECTS + CAMERA.replace('}', reliable))
    probe.publisher(kind, topic, qos_profile_sensor_data)
    fleet.start(1)
    fleet.wait()
    found = only_everywhere(
        fleet, probe, code, holds=lambda x: all(each in x.text for each in words)
    )
    assert found.robots == ('robot_1',) and found.text.startswith('/robot_1/camera/image: ')


def test_doctor_reports_a_camera_topic_fault_through_a_station(fleet: Fleet) -> None:
    with reserve_domain_id() as link, reserve_domain_id() as graph:
        fleet.model()
        fleet.write(1, SUBJECTS + CAMERA, f'link: private, link_domain_id: {link}')
        fleet.start(1, environment={'ROS_DOMAIN_ID': str(graph)})
        fleet.wait()
        wait_for_top(fleet, fleet.only('topic-no-publisher'))


@pytest.mark.parametrize('task', ['classification', 'detection'])
def test_doctor_reports_an_inference_node_that_has_exited(
    fleet: Fleet, probe: NodeProbe, processes: ProcessGroup, task: str
) -> None:
    if task == 'detection':
        write_detector(fleet)
    else:
        fleet.model()
        fleet.write(1, SUBJECTS + CAMERA)
    fleet.start(1)
    dashboard = Served(processes, None)

    def shown() -> tuple[Finding, ...]:
        with urlopen(f'{dashboard.url}/api/picture', timeout=WAIT_S) as response:
            return findings_from_text(json.dumps(json.load(response)['findings']))

    camera = probe.publisher(Image, 'camera/image')
    meanwhile(probe, lambda: camera.publish(image(probe)), lambda: until(healthy(1), fleet.file))
    fleet.nodes['robot_1/inference_node'].kill()
    found = fleet.only('node-silent')
    assert 'inference_node' in found.text
    eventually(lambda: shown() == (found,))


def test_doctor_reports_a_detector_that_cannot_decode_images(
    fleet: Fleet, probe: NodeProbe
) -> None:
    write_detector(fleet)
    fleet.start(1)
    camera, broken = probe.publisher(Image, 'camera/image'), image(probe)
    broken.encoding = 'unheard_of'
    found = only_everywhere(fleet, probe, 'detector-failed', lambda: camera.publish(broken))
    assert found.robots == ('robot_1',) and 'unheard_of' in found.text


def test_doctor_reports_a_camera_with_a_lagging_clock(fleet: Fleet, probe: NodeProbe) -> None:
    fleet.model()
    fleet.write(1, SUBJECTS.replace(']}', '], evidence_age_max: 2 s}') + CAMERA)
    fleet.start(1)
    camera = probe.publisher(Image, 'camera/image')

    def publish() -> None:
        late = image(probe)
        late.header.stamp.sec -= 60
        camera.publish(late)

    found = only_everywhere(fleet, probe, 'beliefs-unused', publish, lambda x: 'stamps' in x.text)
    assert found.robots == ('robot_1',)


def test_doctor_reports_diagnostics_of_another_node(fleet: Fleet, probe: NodeProbe) -> None:
    fleet.write(1)
    fleet.start(1)
    status = DiagnosticStatus(name='/robot_1/lidar: motor', message='too hot')
    status.level = DiagnosticStatus.WARN
    diagnostics = probe.publisher(DiagnosticArray, '/diagnostics')

    def examine() -> None:
        found = fleet.only('node-problem')
        assert (found.robots, found.text) == (('robot_1',), 'lidar: motor: too hot')
        wait_for_top(fleet, found)

    meanwhile(probe, lambda: diagnostics.publish(DiagnosticArray(status=[status])), examine)


def test_doctor_reports_a_missing_transform(fleet: Fleet, probe: NodeProbe) -> None:
    fleet.write(1, SUBJECTS + 'consensus: {tracks: true, tracks_frame: map}\n')
    fleet.start(1)
    step = TransformStamped(child_frame_id='camera_link')
    step.header.frame_id = 'map'
    probe.publisher(TFMessage, '/tf_static', latched_qos(1)).publish(TFMessage(transforms=[step]))
    detections = probe.publisher(Detection3DArray, 'detections_3d', qos_profile_sensor_data)
    cup = ObjectHypothesisWithPose()
    cup.hypothesis.class_id, cup.hypothesis.score, cup.pose.pose.position.z = 'cup', 0.9, 2.0

    def detect() -> None:
        message = Detection3DArray(detections=[Detection3D(results=[cup])])
        message.header.frame_id = 'camera_lnk'
        message.header.stamp = probe.node.get_clock().now().to_msg()
        detections.publish(message)

    found = only_everywhere(fleet, probe, 'transform-missing', detect)
    assert 'camera_lnk' in found.text and 'the nearest frames are camera_link' in found.text
