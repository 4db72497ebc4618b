"""Tests of the sources, video output and file errors of `swarm feed`."""

from __future__ import annotations

import argparse
from itertools import islice
import multiprocessing
from pathlib import Path
import sqlite3
import sys
import threading
import time

import mcap.writer
from mcap_ros2.writer import Writer
import numpy as np
import PIL.Image
import pytest
from rclpy.serialization import serialize_message
from rosbags import rosbag2
from rosbags.typesys import Stores, get_typestore
from sensor_msgs.msg import CompressedImage, Image, LaserScan, PointCloud2
from std_msgs.msg import String
from swarm_testing.commands import swarm
from swarm_testing.patience import WAIT_S
from swarm_testing.sensor_files import SECOND, read_video, stamped, write_bag, write_video

from swarm_consensus.cli._feed.formats import open_source
from swarm_consensus.cli._feed.messages import converted, image_message
from swarm_consensus.cli._feed.source import (
    COMPRESSED_IMAGE,
    IMAGE,
    FeedError,
    SensorRole,
    SourceMessage,
)
from swarm_consensus.cli._feed.video import VideoFile, VideoWriter, Webcam
from swarm_consensus.cli.feed import add_arguments
from swarm_consensus.core.loop.recording.journal import JournalWriter
from swarm_consensus.core.ros.processes.installation import install_command

LOGGED_NS = 1_700_000_000 * SECOND


def gray(level: int, height: int = 32, width: int = 48) -> np.ndarray:
    return np.full((height, width, 3), level, np.uint8)


def played(path: Path, fps: float = 5.0) -> list[SourceMessage]:
    source = open_source(path, fps)
    return list(source.items([stream.name for stream in source.streams]))


def pixels(message: Image) -> np.ndarray:
    return np.frombuffer(message.data, np.uint8).reshape(message.height, message.width, 3)


def test_a_video_gives_every_frame_at_its_time(tmp_path):
    path = write_video(tmp_path / 'a:b.mp4', [gray(20 * n) for n in range(10)], fps=10)
    items = played(path)
    assert [item.time_ns / SECOND for item in items] == pytest.approx(np.arange(10) / 10)
    levels = [pixels(item.message).mean() for item in items]
    assert levels == pytest.approx(range(0, 200, 20), abs=3)
    assert open_source(path, 5.0).duration_ns == SECOND


def test_rotated_video_is_turned_upright(tmp_path):
    frame = gray(0)
    frame[:8] = 255
    (item,) = played(write_video(tmp_path / 'phone.mp4', [frame], rotation=90))
    upright = pixels(item.message)
    # After a counterclockwise rotation, the top edge is on the left.
    assert upright.shape == (48, 32, 3) and upright[:, :6].min() > 200 > upright[:, 10:].max()


@pytest.mark.parametrize('name', ['cut.mkv', 'cut.mp4'])
def test_a_truncated_video_is_an_error(tmp_path, name):
    frames = list(np.random.default_rng(1).integers(0, 255, (20, 32, 48, 3), np.uint8))
    options = {'movflags': 'faststart'} if name.endswith('mp4') else {}
    path = write_video(tmp_path / name, frames, fps=2, **options)
    path.write_bytes(path.read_bytes()[: path.stat().st_size // 2])
    with pytest.raises(FeedError, match=f'{name} (is truncated|cannot be read as a video)'):
        played(path)


@pytest.mark.slow
def test_image_files_are_read_in_natural_order_and_upright(tmp_path):
    for number in (10, 2):
        PIL.Image.fromarray(gray(number)).save(tmp_path / f'view{number}.png')
    PIL.Image.fromarray(np.full((32, 48), 100 << 8, np.uint16)).save(tmp_path / 'view11.png')
    exif = PIL.Image.Exif()
    exif[0x0112] = 6  # Orientation: rotated by 90 degrees.
    PIL.Image.fromarray(gray(200)).save(tmp_path / 'view12.JPG', exif=exif)
    (tmp_path / 'notes.txt').write_text('not an image')
    items = played(tmp_path, fps=2.0)
    assert [pixels(item.message).mean() for item in items] == [2, 10, 100, 200]
    assert [item.time_ns / SECOND for item in items] == [0.0, 0.5, 1.0, 1.5]
    assert pixels(items[-1].message).shape == (48, 32, 3)
    (tmp_path / 'view3.png').write_text('not an image')
    with pytest.raises(FeedError, match='view3.png cannot be read as an image'):
        played(tmp_path)


def test_a_webcam_skips_the_images_that_a_slow_consumer_missed():
    """FFmpeg's test device replaces V4L2; the brightness encodes the frame number."""
    device = "color=size=16x16:rate=100,format=gray,geq=lum='min(N,255)',realtime"
    items = Webcam(device, 'lavfi').items(['camera'])
    levels = [int(pixels(next(items).message)[0, 0, 0])]
    for item in islice(items, 100):
        levels.append(int(pixels(item.message)[0, 0, 0]))
        if levels[-1] - levels[-2] > 5:
            break
        time.sleep(0.2)
    items.close()
    assert levels[-1] - levels[-2] > 5


def test_a_webcam_that_stops_is_an_error():
    with pytest.raises(FeedError, match='delivers no more images'):
        list(Webcam('color=size=16x16:duration=0.1', 'lavfi').items(['camera']))


@pytest.mark.parametrize('suffix', ['.mp4', '.mkv', '.mov', '.webm'])
def test_video_writer_keeps_all_frames_of_differing_sizes(tmp_path, suffix):
    writer = VideoWriter(tmp_path / f'out{suffix}')
    for image, time_s in ((gray(50, 31, 47), 0), (gray(100, 64, 96), 0), (gray(150, 31, 47), 2)):
        writer.write(image, time_s * SECOND)
    writer.close()
    times, frames = read_video(writer.path)
    assert times == pytest.approx([0.0, 0.001, 2.0])
    assert {frame.shape for frame in frames} == {(32, 48, 3)}
    assert [frame.mean() for frame in frames] == pytest.approx([50, 100, 150], abs=4)


def test_images_are_converted_to_the_model_input_type():
    image = stamped(image_message(gray(90)), 7)
    back = converted(converted(image, COMPRESSED_IMAGE), IMAGE)
    assert back.header == image.header and (pixels(back) == 90).all()


@pytest.mark.slow
@pytest.mark.parametrize('mcap', [True, False], ids=['mcap', 'sqlite'])
def test_a_recording_offers_its_sensor_topics(tmp_path, mcap):
    messages = {
        '/left': Image(encoding='bgr8'),
        '/range': Image(encoding='16UC1'),
        '/range/compressedDepth': CompressedImage(format='32FC1; compressedDepth png'),
        '/points': PointCloud2(),
        '/scan': LaserScan(),
        '/chatter': String(),
    }
    bag = write_bag(tmp_path / 'bag', [(t, LOGGED_NS, m) for t, m in messages.items()], mcap)
    for path in (bag, next(bag.glob('*.mcap' if mcap else '*.db3'))):
        assert {stream.name: stream.role for stream in open_source(path, 5.0).streams} == {
            '/left': SensorRole.IMAGE,
            '/range': SensorRole.DEPTH,
            '/range/compressedDepth': SensorRole.DEPTH,
            '/points': SensorRole.CLOUD,
            '/scan': SensorRole.SCAN,
        }
        assert len(played(path)) == 5


@pytest.mark.parametrize('mcap', [True, False], ids=['mcap', 'sqlite'])
def test_a_recording_is_known_by_its_content(tmp_path, mcap):
    bag = write_bag(tmp_path / 'images.bag', [('/scan', LOGGED_NS, LaserScan())], mcap)
    PIL.Image.fromarray(gray(0)).save(bag / 'preview.png')
    assert [item.stream for item in played(bag)] == ['/scan']
    file = next(bag.glob('*.mcap' if mcap else '*.db3'))
    for name in ('run.bag', 'run', 'run.mp4'):
        file = file.rename(tmp_path / name)
        assert [item.stream for item in played(file)] == ['/scan']


@pytest.mark.parametrize('name', ['photos.bag', 'photos.mcap'])
def test_a_directory_of_images_is_known_by_its_content(tmp_path, name):
    (tmp_path / name).mkdir()
    (tmp_path / name / 'metadata.yaml').write_text('camera: front')
    PIL.Image.fromarray(gray(7)).save(tmp_path / name / '1.png')
    assert [pixels(item.message).mean() for item in played(tmp_path / name)] == [7]


def test_a_topic_is_played_beyond_the_end_of_the_one_that_sets_the_pace(tmp_path):
    times = {'/r1/scan': 1, '/r2/scan': 3}
    messages = [
        (topic, LOGGED_NS + second * SECOND, LaserScan())
        for topic, count in times.items()
        for second in range(count)
    ]
    items = played(write_bag(tmp_path / 'bag', messages))
    assert [item.time_ns // SECOND for item in items if item.stream == '/r2/scan'] == [0, 1, 2]


def test_an_mcap_file_of_another_library_is_read(tmp_path):
    definition = (
        'int32 sec\nuint32 nanosec\nstring frame_id\nstring format\nuint8[] data'  # as its bytes
    )
    with Writer(str(tmp_path / 'other.mcap')) as writer:
        schema = writer.register_msgdef(COMPRESSED_IMAGE, definition)
        writer.write_message('/camera', schema, {'sec': 3, 'format': 'jpeg', 'data': b'12'}, 9, 9)
    (item,) = played(tmp_path / 'other.mcap')
    assert (item.message.format, bytes(item.message.data)) == ('jpeg', b'12')


@pytest.mark.parametrize(
    'options',
    [
        {},
        {'use_chunking': False},
        {'index_types': mcap.writer.IndexType.CHUNK},
        {'use_statistics': False, 'repeat_channels': False, 'repeat_schemas': False},
    ],
    ids=['indexed', 'fastwrite', 'no_message_index', 'no_summary'],
)
def test_mcap_with_unknown_definitions_and_unordered_messages_is_played(tmp_path, options):
    with (tmp_path / 'RUN.MCAP').open('wb') as file:
        writer = mcap.writer.Writer(file, **options)
        writer.start('ros2')
        schema = writer.register_schema('sensor_msgs/msg/LaserScan', 'unknown', b'')
        channels = [writer.register_channel(topic, 'cdr', schema) for topic in ('/a', '/b')]
        for second in range(3):
            for channel, late_ns in zip(channels, (20, 0), strict=True):
                logged_ns = LOGGED_NS + second * SECOND + late_ns
                writer.add_message(channel, logged_ns, serialize_message(LaserScan()), logged_ns)
        writer.finish()
    items = played(tmp_path / 'RUN.MCAP')
    assert [item.time_ns // SECOND for item in items] == [0, 0, 1, 1, 2, 2]
    assert sorted(item.stream for item in items) == ['/a'] * 3 + ['/b'] * 3


@pytest.mark.slow
def test_sqlite_with_an_empty_definition_and_a_write_ahead_log_is_played(tmp_path):
    bag = write_bag(tmp_path / 'bag', [('/scan', LOGGED_NS, LaserScan())], mcap=False)
    bag = bag.rename(tmp_path / 'run#1')
    database = sqlite3.connect(next(bag.glob('*.db3')))
    database.executescript(
        "PRAGMA journal_mode=WAL; UPDATE message_definitions SET encoding = '';"
        'INSERT INTO messages SELECT NULL, topic_id, timestamp + 1, data FROM messages;'
    )
    assert len(played(bag)) == 2
    database.close()
    assert len(played(bag)) == 2


@pytest.mark.parametrize('plugin', ['MCAP', 'SQLITE3'])
@pytest.mark.parametrize('mode', ['MESSAGE', 'FILE'])
def test_a_compressed_bag_and_its_file_are_played(tmp_path, plugin, mode):
    bag = tmp_path / 'bag'
    writer = rosbag2.Writer(bag, version=9, storage_plugin=rosbag2.StoragePlugin[plugin])
    writer.set_compression(rosbag2.CompressionMode[mode], rosbag2.CompressionFormat.ZSTD)
    with writer:
        topic = writer.add_connection('/image', IMAGE, typestore=get_typestore(Stores.ROS2_JAZZY))
        writer.write(topic, LOGGED_NS, serialize_message(image_message(gray(90))))
    for path in (bag, *bag.glob('bag*')):
        (item,) = played(path)
        assert (pixels(item.message) == 90).all()


def test_the_files_of_a_split_bag_are_played_in_order(tmp_path):
    for second in (0, 1):
        part = write_bag(tmp_path / f'p{second}', [('/scan', (second + 1) * SECOND, LaserScan())])
        next(part.glob('*.mcap')).rename(tmp_path / f'{second}.mcap')
    metadata = 'rosbag2_bagfile_information: {relative_file_paths: [bag/0.mcap, 1.mcap]}'
    (tmp_path / 'metadata.yaml').write_text(metadata)
    assert [item.time_ns for item in played(tmp_path)] == [0, SECOND]
    (tmp_path / '1.mcap').unlink()
    with pytest.raises(FeedError, match='1.mcap'):
        played(tmp_path)


def test_message_stamps_set_playback_timing_across_a_clock_jump(tmp_path):
    """The recorded simulation ran at half speed and was reset after the third image."""
    stamps_s = [100.0, 100.5, 101.0, 1.0, 1.5]
    messages = [
        ('/image', LOGGED_NS + number * SECOND, stamped(Image(), round(stamp_s * SECOND)))
        for number, stamp_s in enumerate(stamps_s)
    ]
    items = played(write_bag(tmp_path / 'bag', messages))
    assert [item.time_ns / SECOND for item in items] == [0.0, 0.5, 1.0, 2.0, 2.5]
    assert [(item.origin_ns + item.time_ns) / SECOND for item in items] == stamps_s


def test_corrupt_message_error_names_topic_and_time(tmp_path):
    messages = [('/scan', LOGGED_NS, LaserScan()), ('/scan', LOGGED_NS + 2 * SECOND, b'\0\1\0\0x')]
    with pytest.raises(
        FeedError, match='the message on /scan at 2.0 s is not a valid .*/LaserScan'
    ):
        played(write_bag(tmp_path / 'bag', messages))


def error_of(*words: object) -> str:
    code, out, error = swarm('feed', *map(str, words))
    assert (code, out) == (1, '')
    return error


@pytest.fixture
def video(tmp_path: Path) -> Path:
    return write_video(tmp_path / 'in.mp4', [gray(0)])


@pytest.fixture
def bag(tmp_path: Path) -> Path:
    return write_bag(tmp_path / 'bag', [('/scan', LOGGED_NS, LaserScan())])


def test_durations_and_rates_take_units():
    parser = argparse.ArgumentParser()
    add_arguments(parser)
    given = parser.parse_args(['in.mp4', '--wait', '2min', '--timeout', '500 ms', '--fps', '2Hz'])
    assert (given.wait, given.timeout, given.fps) == (120.0, 0.5, 2.0)
    for wrong in ('--wait=0s', '--wait=nan', '--rate=2s'):
        with pytest.raises(SystemExit):
            parser.parse_args(['in.mp4', wrong])


def test_unplayable_source_gives_a_clear_error(tmp_path, bag):
    assert 'no such file or directory' in error_of(tmp_path / 'none.mp4')
    assert 'has neither images nor the metadata.yaml' in error_of(tmp_path)
    for name, expected in {
        'x.mp4': 'cannot be read as a video',
        'x.mcap': 'is damaged or not a ROS 2 recording',
        'x.db3': 'is damaged or not a ROS 2 recording',
        'x.BAG': 'is damaged or not a ROS 2 recording',
    }.items():
        (tmp_path / name).write_bytes(b'x' * 100)
        assert f'{name} {expected}' in error_of(tmp_path / name)
    for name in ('old.bag', 'old.bag.active'):
        (tmp_path / name).write_bytes(b'#ROSBAG V2.0\n')
        assert f'{name} is a ROS 1 bag; convert it first' in error_of(tmp_path / name)
    assert 'no topic /image to play; it has /scan (scans)' in error_of(bag, '--topic', '/image')
    chatter = write_bag(tmp_path / 'chatter', [('/chatter', LOGGED_NS, String())])
    assert 'no sensor data that can be played; its topics are: /chatter' in error_of(chatter)
    journal = JournalWriter(tmp_path / 'robot.mcap', '/robot_1/recording')
    journal.write(1, [])
    journal.close()
    assert '`swarm replay`' in error_of(journal.path)
    (file,) = bag.glob('*.mcap')
    file.write_bytes(file.read_bytes()[:-50])
    assert f'{bag} is damaged' in error_of(bag)


def test_a_wrong_output_or_model_is_refused_before_anything_runs(tmp_path, video):
    assert 'is the source' in error_of(video, '-o', video)
    assert 'must end with .mp4' in error_of(video, '-o', tmp_path / 'out.txt')
    assert 'there is no directory' in error_of(video, '-o', tmp_path / 'none' / 'out.mp4')
    (tmp_path / 'old.mp4').mkdir()
    assert 'it is a directory' in error_of(video, '-o', tmp_path / 'old.mp4')
    assert 'none.onnx: no such file' in error_of(video, '--model', tmp_path / 'none.onnx')


def test_missing_feed_extra_gives_an_install_hint(video, bag, monkeypatch):
    for module, path in (('av', video), ('mcap', bag)):
        monkeypatch.setitem(sys.modules, module, None)
        command = install_command('av', 'mcap')
        assert f'needs {module}, of the extra `feed`: {command}' in error_of(path)


def test_replay_of_a_topic_recording_suggests_swarm_feed(tmp_path, video, bag):
    (tmp_path / 'images').mkdir()
    PIL.Image.fromarray(gray(0)).save(tmp_path / 'images' / '1.png')
    for path in (video, bag, *bag.glob('*.mcap'), tmp_path / 'images'):
        code, _, error = swarm('replay', str(path))
        assert code == 2 and f'use `swarm feed {path}`' in error


@pytest.mark.filterwarnings('ignore:.*fork.*:DeprecationWarning')
def test_another_thread_can_start_a_process_while_a_video_is_played(tmp_path):
    """The supervisor forks in its own thread, and the child frees all other thread-locals."""
    path = write_video(tmp_path / 'in.mp4', [np.zeros((480, 640, 3), np.uint8)] * 2)
    items = VideoFile(path).items(['video'])
    next(items)
    child = multiprocessing.get_context('fork').Process(daemon=True)
    starter = threading.Thread(target=child.start)
    starter.start()
    starter.join()
    child.join(WAIT_S)
    assert child.exitcode is not None, child.kill()
