"""
Each test breaks a real swarm in one way; `swarm doctor` reports that finding and no other.

test_doctor_views.py checks the same verdicts on recorded views, so most scenarios are `soak` tests.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
import json
from pathlib import Path
import subprocess
import sys
import time

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from geometry_msgs.msg import TransformStamped
import numpy as np
import pytest
from rclpy.qos import qos_profile_sensor_data
from rosgraph_msgs.msg import Clock
from sensor_msgs.msg import CompressedImage, Image
from swarm_testing import doctor_swarm_verdicts as verdicts
from swarm_testing.commands import swarm
from swarm_testing.dashboard import Served, collections
from swarm_testing.doctor import DoctorOutput
from swarm_testing.doctor_fleet import SUBJECTS, Fleet, meanwhile, until
from swarm_testing.doctor_verdict import Verdict
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import answering_model
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import ProcessGroup
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.health.finding import Finding, findings_from_text
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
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


# -- the swarm -------------------------------------------------------------------------------------


@pytest.mark.soak
def test_doctor_without_a_station_does_not_report_live_peers_as_absent(fleet: Fleet) -> None:
    with reserve_domain_id() as link, reserve_domain_id() as graph:
        network = f'link: private, link_domain_id: {link}'
        fleet.write(2, SUBJECTS + 'keys: {folder: keys}\n', network)
        assert swarm('keys', str(fleet.file))[0] == 0
        (fleet.directory / 'keys' / 'operator.key').unlink()
        fleet.start(1)
        fleet.start(2, environment={'ROS_DOMAIN_ID': str(graph)})
        fleet.wait()
        fleet.expect(verdicts.live_peer_without_station, 'with_file')
        fleet.expect(verdicts.live_peer_without_station, 'without_file', words=[])
        fleet.robots.kill(['robot_2'])
        fleet.expect(verdicts.dead_peer_without_station)


def test_doctor_escalates_from_no_finding_to_error_as_voters_are_lost(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2, 3)
    fleet.wait()
    fleet.expect(verdicts.three_healthy_robots, ignore=('node-open',))
    fleet.robots.kill(['robot_3'])
    fleet.expect(verdicts.one_voter_lost)
    fleet.robots.kill(['robot_2'])
    fleet.expect(verdicts.two_voters_lost)


@pytest.mark.soak
def test_doctor_reports_a_lagging_robot(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2)
    fleet.wait()
    flag = fleet.directory / 'refuse'
    fleet.start(3, patch=WRITES.format(f'if os.path.exists("{flag}"): raise StorageFull("", "")'))
    fleet.wait()
    flag.touch()
    fleet.put()
    fleet.expect(verdicts.lagging_robot)


@pytest.mark.soak
def test_doctor_reports_a_fleet_too_large_for_its_byte_budget(fleet: Fleet) -> None:
    fleet.write(3, SUBJECTS + 'consensus: {radio_bytes_per_second: 10000}\n')
    fleet.start(1, 2, 3)
    fleet.wait()
    fleet.expect(verdicts.fleet_too_large)


# -- settings, models and versions -----------------------------------------------------------------


@pytest.mark.soak
def test_doctor_reports_differing_settings(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2)
    fleet.write(3, SUBJECTS.replace(']}', '], confidence: 0.51}'))
    fleet.start(3)
    fleet.wait()
    fleet.expect(verdicts.differing_settings)


@pytest.mark.soak
def test_doctor_reports_differing_models(fleet: Fleet, probe: NodeProbe) -> None:
    for number in (1, 2):
        # A file for each robot, since both nodes of a robot read it, each at its own start.
        name = f'm{number}.onnx'
        fleet.model(number, name)
        fleet.write(2, SUBJECTS + CAMERA.replace('m.onnx', name))
        fleet.start(number)
    fleet.wait()
    cameras = [probe.publisher(Image, f'/robot_{number}/camera/image') for number in (1, 2)]

    def show() -> None:
        for camera in cameras:
            camera.publish(image(probe))

    meanwhile(probe, show, lambda: fleet.expect(verdicts.differing_models))


@pytest.mark.soak
def test_doctor_reports_differing_versions(fleet: Fleet) -> None:
    fleet.write(2)
    fleet.start(1)
    fleet.start(2, patch=OTHER_VERSION)
    fleet.wait()
    fleet.expect(verdicts.differing_versions)


# -- machines --------------------------------------------------------------------------------------


@pytest.mark.soak
@pytest.mark.parametrize('link', ['shared', 'private', 'zenoh'])
def test_doctor_reports_clock_skew(fleet: Fleet, link: str) -> None:
    with reserve_domain_id() as domain:
        other = f'link: {link}, link_domain_id: {domain}'
        fleet.write(2, network='transport: udp' if link == 'shared' else other)
        fleet.start(1)
        fleet.start(2, patch=CLOCK_AHEAD)
        fleet.wait()
        fleet.expect(verdicts.clock_skew, link)


@pytest.mark.soak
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

    meanwhile(probe, tick, lambda: fleet.expect(verdicts.one_healthy_robot, 'simulated_time'))
    fleet.expect(verdicts.stopped_simulated_time)


@pytest.mark.soak
def test_doctor_reports_a_slow_disk(fleet: Fleet) -> None:
    fleet.write(1)
    fleet.start(1, patch=WRITES.format('time.sleep(0.3)'))
    fleet.wait()
    fleet.expect(verdicts.slow_disk, 'typical_write')
    for _ in range(7):
        fleet.put()
    fleet.nodes['robot_1/consensus_node'].wait_for_output('disk writes take up to')
    fleet.expect(verdicts.slow_disk, 'reported_by_robot')


@pytest.mark.soak
def test_doctor_names_a_write_that_hangs_and_a_process_that_was_stopped(fleet: Fleet) -> None:
    def names_pause(robot: str, cause: str) -> None:
        def shows(output: DoctorOutput) -> bool:
            found = [each for each in output.findings if each.code == 'robot-paused']
            return any(each.robots == (robot,) and cause in each.text for each in found)

        assert 'robot-absent' not in until(shows, fleet.file).codes

    flag = fleet.directory / 'hang'
    hang = f'[time.sleep(0.05) for _ in iter(lambda: os.path.exists({str(flag)!r}), False)]'
    fleet.write(3)
    fleet.start(1, 2)
    fleet.wait()
    fleet.start(3, patch=WRITES.format(hang))
    fleet.wait()
    first, second, third = (fleet.nodes[f'robot_{n}/consensus_node'] for n in (1, 2, 3))
    flag.touch()
    fleet.put()
    first.wait_for_output('robot_3 is paused: a write to its disk hangs')
    names_pause('robot_3', 'disk hangs')
    flag.unlink()
    third.wait_for_output('a disk write took')

    second.suspend()
    time.sleep(6.0)
    second.resume()
    second.wait_for_output('this robot was paused for')
    first.wait_for_output('robot_2 was paused for')
    names_pause('robot_2', 'was paused')
    assert 'firewall' not in first.output + second.output + third.output


@pytest.mark.soak
def test_doctor_reports_a_full_disk_as_the_cause_of_lag(fleet: Fleet) -> None:
    fleet.write(3)
    fleet.start(1, 2)
    fleet.wait()
    fleet.start(3, mount=f'-t tmpfs -o size=12m tmpfs {fleet.storage}')
    fleet.wait()
    fleet.expect(verdicts.nearly_full_disk)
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
    fleet.expect(verdicts.full_disk)


@pytest.mark.soak
def test_doctor_reports_storage_on_tmpfs(fleet: Fleet) -> None:
    fleet.write(1)
    fleet.start(1, mount=f'-t tmpfs -o size=1g tmpfs {fleet.storage}')
    fleet.wait()
    fleet.expect(verdicts.storage_on_tmpfs, ignore=('node-open',))


@pytest.mark.soak
@pytest.mark.parametrize(
    ('limit', 'verdict'),
    [('wmem_max', verdicts.small_send_buffer), ('rmem_max', verdicts.small_receive_buffer)],
    ids=['send', 'receive'],
)
def test_doctor_reports_small_kernel_socket_buffers(
    fleet: Fleet, limit: str, verdict: Verdict
) -> None:
    fleet.write(2, network='static_peers: [127.0.0.1], open: true')
    sysctl = fleet.directory / 'net'
    for name in ('core/wmem_max', 'core/rmem_max', 'ipv4/neigh/default/unres_qlen_bytes'):
        (sysctl / name).parent.mkdir(parents=True, exist_ok=True)
        (sysctl / name).write_text('2000' if name.endswith(limit) else '212992')
    fleet.start(1)
    # The limits hold for the whole machine, so only their files are replaced.
    fleet.start(2, mount=f'--bind {sysctl} /proc/sys/net')
    fleet.wait()
    fleet.expect(verdict)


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

    wait_until(shown)


def wait_for_diagnostics(probe: NodeProbe, found: Finding, publish: Callable[[], object]) -> None:
    """Wait until a status on /diagnostics has this finding."""
    arrays = probe.collect(DiagnosticArray, '/diagnostics')

    def reported() -> bool:
        publish()
        values = (x for array in arrays for status in array.status for x in status.values)
        findings = (y for x in values if x.key == 'findings' for y in findings_from_text(x.value))
        return (found.identity, found.fix) in comparable(findings)

    probe.wait_for(reported)


def expect_everywhere(
    fleet: Fleet, probe: NodeProbe, verdict: Verdict, publish: Callable[[], object] = lambda: None
) -> None:
    """Check a verdict with one finding, which `swarm top` and /diagnostics must have too."""
    (found,) = meanwhile(probe, publish, lambda: fleet.expect(verdict)).findings
    meanwhile(probe, publish, lambda: wait_for_top(fleet, found))
    wait_for_diagnostics(probe, found, publish)


@pytest.mark.parametrize(
    ('verdict', 'kind', 'topic'),
    [
        pytest.param(
            verdicts.camera_on_other_topic, Image, 'camera/image_raw', marks=pytest.mark.soak
        ),
        pytest.param(
            verdicts.camera_of_other_type, CompressedImage, 'camera/image', marks=pytest.mark.soak
        ),
        (verdicts.camera_with_other_qos, Image, 'camera/image'),
        pytest.param(verdicts.silent_camera, Image, 'camera/image', marks=pytest.mark.soak),
    ],
    ids=['publisher', 'type', 'qos', 'silent'],
)
def test_doctor_reports_camera_topic_faults(
    fleet: Fleet, probe: NodeProbe, verdict: Verdict, kind: type, topic: str
) -> None:
    fleet.model()
    reliable = ', reliability: reliable}' if verdict is verdicts.camera_with_other_qos else '}'
    fleet.write(1, SUBJECTS + CAMERA.replace('}', reliable))
    probe.publisher(kind, topic, qos_profile_sensor_data)
    fleet.start(1)
    fleet.wait()
    expect_everywhere(fleet, probe, verdict)


@pytest.mark.soak
def test_doctor_reports_a_camera_topic_fault_through_a_station(fleet: Fleet) -> None:
    with reserve_domain_id() as link, reserve_domain_id() as graph:
        fleet.model()
        fleet.write(1, SUBJECTS + CAMERA, f'link: private, link_domain_id: {link}')
        fleet.start(1, environment={'ROS_DOMAIN_ID': str(graph)})
        fleet.wait()
        (found,) = fleet.expect(verdicts.missing_camera_behind_station).findings
        wait_for_top(fleet, found)


@pytest.mark.soak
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
        findings = collections(dashboard.url).get('findings', {})
        return findings_from_text(json.dumps(list(findings.values())))

    camera = probe.publisher(Image, 'camera/image')
    meanwhile(
        probe,
        lambda: camera.publish(image(probe)),
        lambda: fleet.expect(verdicts.one_healthy_robot, task),
    )
    fleet.nodes['robot_1/inference_node'].kill()
    (found,) = fleet.expect(verdicts.exited_inference_node, task).findings
    wait_until(lambda: shown() == (found,))


@pytest.mark.soak
def test_doctor_reports_a_detector_that_cannot_decode_images(
    fleet: Fleet, probe: NodeProbe
) -> None:
    write_detector(fleet)
    fleet.start(1)
    camera, broken = probe.publisher(Image, 'camera/image'), image(probe)
    broken.encoding = 'unheard_of'
    expect_everywhere(fleet, probe, verdicts.undecodable_images, lambda: camera.publish(broken))


@pytest.mark.soak
def test_doctor_reports_a_camera_with_a_lagging_clock(fleet: Fleet, probe: NodeProbe) -> None:
    fleet.model()
    fleet.write(1, SUBJECTS.replace(']}', '], evidence_age_max: 2 s}') + CAMERA)
    fleet.start(1)
    camera = probe.publisher(Image, 'camera/image')

    def publish() -> None:
        late = image(probe)
        late.header.stamp.sec -= 60
        camera.publish(late)

    expect_everywhere(fleet, probe, verdicts.camera_with_lagging_clock, publish)


@pytest.mark.soak
def test_doctor_reports_diagnostics_of_another_node(fleet: Fleet, probe: NodeProbe) -> None:
    fleet.write(1)
    fleet.start(1)
    status = DiagnosticStatus(name='/robot_1/lidar: motor', message='too hot')
    status.level = DiagnosticStatus.WARN
    diagnostics = probe.publisher(DiagnosticArray, '/diagnostics')

    def examine() -> None:
        (found,) = fleet.expect(verdicts.warning_of_driver).findings
        wait_for_top(fleet, found)

    meanwhile(probe, lambda: diagnostics.publish(DiagnosticArray(status=[status])), examine)


@pytest.mark.soak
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

    expect_everywhere(fleet, probe, verdicts.missing_transform, detect)
