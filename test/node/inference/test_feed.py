"""`swarm feed` with real robots over DDS, including `--model` as docs/feed.md shows it."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
import os
from pathlib import Path
import shlex
import shutil
import signal
import sys
import time
from typing import Any

from geometry_msgs.msg import TransformStamped
from nav_msgs.msg import Odometry
import numpy as np
import pytest
from sensor_msgs.msg import CameraInfo, Image, LaserScan, PointCloud2, PointField
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.manual import examples
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import answering_model
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.readme import readme_command
from swarm_testing.sensor_files import SECOND, read_video, stamped, write_bag, write_video
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection2DArray, Detection3DArray

from swarm_consensus.cli._feed import results
from swarm_consensus.cli._feed.messages import converted, image_message
from swarm_consensus.cli._feed.robots import QUIET_S
from swarm_consensus.cli._feed.source import COMPRESSED_IMAGE
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.simulation.embedded.arena import Arena, Thing
from swarm_consensus.simulation.embedded.physics import Physics, missing

COMMAND = [sys.executable, '-m', 'swarm_consensus.cli.main']
SIZE = 64
PATIENT = ('--wait', str(WAIT_S), '--timeout', str(WAIT_S))


def start_swarm(
    processes: ProcessGroup, directory: Path, *robots: str, tracks: bool = False
) -> Process:
    """Start robots whose detector always finds a ball in the middle; each has its own settings."""
    found = np.array([[(20, 20, 44, 44, 0.9, 0)]], np.float32)
    properties = {'names': "{0: 'ball'}", 'end2end': 'True'}
    answering_model(directory / 'm.onnx', [1, 3, SIZE, SIZE], {'output0': found}, properties)
    # One test suspends a node.
    lines = ['swarm: fed', 'processes: {hang_timeout: 0}']
    lines += [f'consensus: {{tracks: {str(tracks).lower()}}}', 'robots:']
    for number, settings in enumerate(robots, 1):
        inference = f'[{{task: detection, model: m.onnx, {settings}}}]'
        lines.append(f'  - {{name: r{number}, inference: {inference}}}')
    (directory / 'swarm.yaml').write_text('\n'.join(lines))
    up = processes.start([*COMMAND, 'up', str(directory / 'swarm.yaml')], 'swarm up')
    up.wait_for_output('ready after')
    return up


def detector_row(robot: str, wanted: str) -> str:
    """Wait until a detector's row in `swarm top` contains `wanted`, and return it."""

    def rows(output: str) -> list[str]:
        own = [line for line in output.splitlines() if line.strip().startswith(robot)]
        return [line for line in own if '/inference_node' in line and wanted in line]

    return rows(wait_until(lambda: run_swarm('top')[1], rows))[0]


@pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')
def test_documented_feed_commands_detect_objects_in_a_video(
    repository: Path, processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The manual's commands work with the bundled detector and a video of a moving ball."""
    page = repository / 'docs' / 'feed.md'
    (block,) = (each for each in examples(page, 'sh') if '--output boxes.mp4' in each)
    feed, top = (shlex.split(line, comments=True) for line in block.splitlines())
    assert top == ['swarm', 'top']
    assert feed[:2] == ['swarm', 'feed']
    ball = Thing('ball', 2.0, 0.0, 0.0, (0.8, 0.2, 0.1))
    with Physics(Arena((), (ball,), {'camera': (0.0, 0.0, 0.0)}), (320, 240)) as physics:
        view = physics.look('camera')
    shifts = range(-90, 91, 30)
    monkeypatch.chdir(tmp_path)
    write_video(Path('street.mp4'), [np.roll(view, shift, axis=1) for shift in shifts], fps=10)
    shutil.copy(repository / 'models' / 'object_detector.onnx', 'detector.onnx')
    feeding = processes.start([*readme_command('swarm feed'), *feed[2:]], 'swarm feed')
    feeding.wait_for_output(f'wrote boxes.mp4: {len(shifts)} frames')
    times, originals = read_video(Path('street.mp4'))
    drawn_times, drawn = read_video(Path('boxes.mp4'))
    assert drawn_times == pytest.approx(times)
    for shift, original, frame in zip(shifts, originals, drawn, strict=True):
        changed = np.abs(frame.astype(int) - original).max(axis=2) > 60
        # Check the left edge of the box, because the caption extends past the right one.
        assert 160 + shift - 40 < np.flatnonzero(changed.sum(axis=0) > 10)[0] < 160 + shift
    row = detector_row('feed_', 'working').split()
    assert row[1:3] == ['detector.onnx', 'working'] and float(row[3]) > 0 and 'ball' in row
    assert feeding.interrupt() == 130
    assert 'and found ball in ' in feeding.output


@pytest.mark.soak
def test_slow_detectors_get_every_frame_and_appear_in_top(processes, tmp_path, monkeypatch):
    """Raw and compressed detectors at a tenth of the video's rate still get every frame."""
    slow = 'rate_max: 10.0, input_timeout: 1 s, blind_camera: ignore'
    start_swarm(processes, tmp_path, slow, f'{slow}, input: compressed_image')
    assert 'no frame on /r1/image for' in detector_row('r1', 'not working')
    levels = range(40, 200, 20)
    frames = [np.full((SIZE, SIZE, 3), level, np.uint8) for level in levels]
    video = str(write_video(tmp_path / 'in.mp4', frames, fps=100))
    # Each image is sent several times, as if it were lost, and must be written once.
    monkeypatch.setattr(results, 'RESEND_S', 0.02)
    monkeypatch.setattr(results, 'RESEND_FACTOR', 0.0)
    output = str(tmp_path / 'out.mp4')
    code, out, error = run_swarm('feed', video, '--robots', 'r1,r2', '-o', output, *PATIENT)
    assert (code, error) == (0, '')
    for robot in ('r1', 'r2'):
        assert f'/{robot}/inference_node answered 8 of 8 images, and found ball in 8' in out
        _, drawn = read_video(tmp_path / f'out-{robot}-inference_node.mp4')
        assert [frame[:12].mean() for frame in drawn] == pytest.approx(levels, abs=4)
        assert all(np.ptp(frame[38, 20].astype(int)) > 25 for frame in drawn)
    # An image that the detector rejects ends the run with the detector's reason.
    invalid = stamped(Image(height=SIZE, width=SIZE, encoding='rgb8', step=3 * SIZE), SECOND)
    bag = str(write_bag(tmp_path / 'bag', [('/camera', SECOND, invalid)]))
    code, _, error = run_swarm('feed', bag, '--robots', 'r1', *PATIENT)
    assert code == 1 and 'no result on /r1/detections for image 1 on /r1/image' in error
    assert 'it reports: no frame could be used' in error


def transform(parent: str, child: str, stamp_ns: int, x: float) -> TransformStamped:
    step = stamped(TransformStamped(child_frame_id=child), stamp_ns, parent)
    step.transform.translation.x = x
    return step


def drive() -> Iterator[tuple[str, int, Any]]:
    """Yield a recording of a robot driving at 1 m/s to a board at x = 5 m, in simulated time."""
    logged_ns, start_ns = 1_700_000_000 * SECOND, 50 * SECOND
    optical = transform('base_link', 'camera', 0, 0.0)
    turn = optical.transform.rotation
    turn.x, turn.y, turn.z, turn.w = -0.5, 0.5, -0.5, 0.5
    static = [optical, transform('map', 'odom', 0, 0.0)]
    yield '/tf_static', logged_ns, TFMessage(transforms=static)
    image = converted(image_message(np.zeros((SIZE, SIZE, 3), np.uint8)), COMPRESSED_IMAGE)
    k = [100.0, 0.0, SIZE / 2, 0.0, 100.0, SIZE / 2, 0.0, 0.0, 1.0]
    fields = [PointField(name=n, offset=4 * i, datatype=7, count=1) for i, n in enumerate('xyz')]
    across = np.mgrid[-0.5:0.5:21j, -0.5:0.5:21j].reshape(2, -1).T
    for step in range(20):
        time_ns, x = step * SECOND // 10, step / 10
        stamp_ns = start_ns + time_ns
        depth = Image(height=SIZE, width=SIZE, encoding='32FC1', step=4 * SIZE)
        depth.data = array('B', np.full((SIZE, SIZE), 5.0 - x, np.float32).tobytes())
        scan = LaserScan(angle_min=-0.3, angle_max=0.3, angle_increment=0.01, range_max=10.0)
        angles = np.linspace(-0.3, 0.3, 61)
        scan.ranges = np.where(abs(angles) < 0.12, (5.0 - x) / np.cos(angles), np.inf).tolist()
        points = np.insert(across, 0, 5.0 - x, axis=1).astype(np.float32)
        cloud = PointCloud2(height=1, width=len(points), fields=fields, point_step=12)
        cloud.row_step, cloud.data = points.nbytes, array('B', points.tobytes())
        for topic, message in {
            '/tf': TFMessage(transforms=[transform('odom', 'base_link', stamp_ns, x)]),
            '/odom': stamped(Odometry(), stamp_ns, 'odom'),
            '/rgb/camera_info': stamped(CameraInfo(width=SIZE, height=SIZE, k=k), stamp_ns),
            '/rgb/image/compressed': stamped(image, stamp_ns),
            '/registered': stamped(depth, stamp_ns),
            '/lidar': stamped(scan, stamp_ns, 'base_link'),
            '/velodyne': stamped(cloud, stamp_ns, 'base_link'),
        }.items():
            yield topic, logged_ns + time_ns, message


@pytest.mark.soak
def test_a_recording_gives_tracks_by_depth_scan_and_cloud(processes, tmp_path):
    ways = ('depth', 'scan', 'cloud')
    # The recorded images are black.
    settings = (f'places: {way}, blind_camera: ignore' for way in ways)
    start_swarm(processes, tmp_path, *settings, tracks=True)
    bag = write_bag(tmp_path / 'bag', drive())
    with NodeProbe('/') as probe:
        located = [probe.collect(Detection3DArray, f'/r{n}/tracks') for n in (1, 2, 3)]
        odometry = probe.collect(Odometry, '/r1/odom')
        before_ns = time.time_ns()
        words = ['feed', str(bag), '--robots', 'r1,r2,r3', '--loop', *PATIENT]
        feeding = processes.start([*COMMAND, *words], 'swarm feed')
        probe.wait_for(lambda: odometry and all(sum(map(_has, m)) >= 25 for m in located))
        assert feeding.interrupt() == 130
    for line in ('/registered -> /r1/depth/image_raw', '/lidar -> /r2/scan', '/tf -> /r3/tf'):
        assert line in feeding.output
    for messages in located:
        assert messages[-1].header.frame_id == 'map'
        assert before_ns < stamp_to_ns(messages[-1].header.stamp) < time.time_ns()
        # The board stands still only if depth and transforms kept their times relative to images.
        xs = [m.detections[0].results[0].pose.pose.position.x for m in messages if _has(m)]
        assert 4.9 < np.median(xs) < 5.8  # The centre is assumed to be behind the face.
        assert np.percentile(np.abs(xs - np.median(xs)), 80) < 0.2


def _has(message: Detection3DArray) -> bool:
    return bool(message.detections)


def test_feed_reports_a_missing_robot_or_an_invalid_model(ros_environment, tmp_path):
    video = str(write_video(tmp_path / 'in.mp4', [np.zeros((SIZE, SIZE, 3), np.uint8)]))
    code, _, error = run_swarm('feed', video, '--wait', '0.2')
    domain = ros_environment['ROS_DOMAIN_ID']
    assert code == 1 and f'no robot listens to images or scans on ROS_DOMAIN_ID {domain}' in error
    (tmp_path / 'm.onnx').write_text('not a model')
    code, _, error = run_swarm('feed', video, '--model', str(tmp_path / 'm.onnx'))
    assert code == 1 and 'inference_node has ended' in error and 'm.onnx' in error


def test_images_that_a_detector_drops_as_blind_are_reported_and_written(processes, tmp_path):
    """A video may fade to black, also for long enough that the robot reports a blind camera."""
    start_swarm(processes, tmp_path, '')
    bright = np.random.default_rng(1).integers(100, 200, (2, SIZE, SIZE, 3), np.uint8)
    black = np.zeros((SIZE, SIZE, 3), np.uint8)
    frames = [bright[0], *[black] * 30, bright[1], black]
    video = str(write_video(tmp_path / 'in.mp4', frames, fps=10))
    output = tmp_path / 'out.mp4'
    code, out, error = run_swarm('feed', video, '--robots', 'r1', '-o', str(output), *PATIENT)
    assert code == 0, error
    assert 'answered 2 of 33 images, and found ball in 2' in out
    assert 'dropped 31 images as dark, covered, saturated or frozen' in out
    assert len(read_video(output)[1]) == 33


@pytest.mark.soak
def test_feed_waits_for_a_robot_that_is_discovered_late_and_names_one_that_is_not(
    processes, tmp_path
):
    up = start_swarm(processes, tmp_path, 'blind_camera: ignore', 'blind_camera: ignore')
    video = str(write_video(tmp_path / 'in.mp4', [np.zeros((SIZE, SIZE, 3), np.uint8)], fps=10))
    late = int(up.wait_for_output('r2/inference_node started').split()[-1])
    os.kill(late, signal.SIGSTOP)
    try:
        code, out, error = wait_until(
            lambda: run_swarm('feed', video, '--wait', '1', '--timeout', str(WAIT_S)),
            lambda result: 'not fed' in result[2],
        )
        assert code == 0 and '/r1/image' in out and 'not fed: r2.' in error
        feeding = processes.start([*COMMAND, 'feed', video, *PATIENT], 'swarm feed')
        time.sleep(3 * QUIET_S)
    finally:
        os.kill(late, signal.SIGCONT)
    assert feeding.wait() == 0
    assert '/r2/image' in feeding.output and 'not fed' not in feeding.output


@pytest.mark.soak
def test_feed_continues_with_the_other_robots_when_one_ends(processes, tmp_path):
    start_swarm(processes, tmp_path, 'blind_camera: ignore')
    # The supervisor of one `swarm up` would restart the node.
    other = tmp_path / 'other.yaml'
    other.write_text((tmp_path / 'swarm.yaml').read_text().replace('fed', 'b').replace('r1', 'r0'))
    ending = processes.start([*COMMAND, 'up', str(other)], 'swarm up other')
    frames = [np.zeros((SIZE, SIZE, 3), np.uint8)] * 5
    video = str(write_video(tmp_path / 'in.mp4', frames, fps=20))
    words = ['feed', video, '--robots', 'r0,r1', '--every-frame', '--loop', *PATIENT]
    feeding = processes.start([*COMMAND, *words], 'swarm feed')
    feeding.wait_for_output('repeating until Ctrl-C')
    ending.interrupt()
    feeding.wait_for_output('/r0/inference_node has ended; feeding the others')
    with NodeProbe('/') as probe:
        found = probe.collect(Detection2DArray, '/r1/detections')
        probe.wait_for(lambda: len(found) > 2 * len(frames))
    assert feeding.interrupt() == 130
