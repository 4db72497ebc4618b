"""Tests of how `swarm feed` routes the topics of a recording to a robot's inputs."""

from __future__ import annotations

import pytest

from swarm_consensus.cli._feed.routes import FeedTarget, Input, parse_choices, plan
from swarm_consensus.cli._feed.source import (
    COMPRESSED_IMAGE,
    IMAGE,
    FeedError,
    SensorRole,
    SourceTopic,
)


def robot(name: str, kind: str = IMAGE) -> FeedTarget:
    others = (
        Input(SensorRole.CAMERA_INFO, f'/{name}/camera/camera_info'),
        Input(SensorRole.DEPTH, f'/{name}/camera/depth/image_raw'),
        Input(SensorRole.ODOMETRY, f'/{name}/odom', needed=False),
    )
    sensor = Input(SensorRole.IMAGE, f'/{name}/camera/image_raw', kind)
    return FeedTarget(name, f'/{name}/inference_node', sensor, others)


def camera(prefix: str) -> list[SourceTopic]:
    return [
        SourceTopic(f'{prefix}/image_raw', IMAGE, SensorRole.IMAGE),
        SourceTopic(f'{prefix}/camera_info', 'info', SensorRole.CAMERA_INFO),
        SourceTopic(f'{prefix}/depth/image_raw', IMAGE, SensorRole.DEPTH),
        SourceTopic(f'{prefix}/depth/camera_info', 'info', SensorRole.CAMERA_INFO),
    ]


def routed(streams, consumers, *topics: str) -> dict[str, str]:
    found = plan(streams, consumers, parse_choices(topics, streams))
    return {route.topic: route.stream.name for route in found.routes}


def test_single_camera_is_routed_to_every_robot_regardless_of_topic_name():
    found = routed(camera('/front'), [robot('a'), robot('b')])
    assert found == {
        f'/{name}/camera/{topic}': f'/front/{topic}'
        for name in 'ab'
        for topic in ('image_raw', 'camera_info', 'depth/image_raw')
    }


def test_multi_robot_recording_routes_each_robot_its_own_topics():
    streams = [*camera('/a/camera'), *camera('/b/camera')]
    streams += [SourceTopic(f'/{name}/odom', 'odometry', SensorRole.ODOMETRY) for name in 'ab']
    found = routed(streams, [robot('a'), robot('b')])
    assert len(found) == 8 and all(topic == name for topic, name in found.items())
    # The other topics come from the same robot as the chosen images.
    found = routed(streams, [robot('a')], '/b/camera/image_raw:=camera/image_raw')
    assert len(found) == 4 and all(name.startswith('/b/') for name in found.values())


def test_two_cameras_require_the_topic_option():
    streams = [*camera('/front'), *camera('/rear')]
    with pytest.raises(FeedError, match='choose one with --topic: /front/image_raw, /rear/image'):
        routed(streams, [robot('a')])
    found = routed(streams, [robot('a')], 'rear/image_raw')
    assert len(found) == 3 and all(name.startswith('/rear/') for name in found.values())


def test_feed_picks_raw_or_compressed_images_to_match_the_model_input():
    streams = [
        *camera('/c'),
        SourceTopic('/c/image_raw/compressed', COMPRESSED_IMAGE, SensorRole.IMAGE),
    ]
    for kind, name in ((IMAGE, '/c/image_raw'), (COMPRESSED_IMAGE, '/c/image_raw/compressed')):
        assert routed(streams, [robot('a', kind)])['/a/camera/image_raw'] == name


def test_the_calibration_of_another_camera_is_not_used():
    image, _, _, depth_info = camera('/front')
    assert plan([image, depth_info], [robot('a')]).warnings == (
        'the source has no camera_info for /a/camera/camera_info',
        'the source has no depth images for /a/camera/depth/image_raw',
    )


def test_a_source_without_data_for_any_model_is_an_error():
    scan = SourceTopic('/scan', 'scan', SensorRole.SCAN)
    with pytest.raises(FeedError, match=r'no images for /a/camera/image_raw; it has /scan \(scans'):
        plan([scan], [robot('a')])
    with pytest.raises(FeedError, match='/a/camera/image_raw takes images, not /scan'):
        routed([scan], [robot('a')], '/scan:=camera/image_raw')


def test_a_chosen_topic_is_played_or_reported():
    streams = [*camera('/front'), SourceTopic('/scan', 'scan', SensorRole.SCAN)]
    assert routed(streams, [robot('a')], '/scan:=lidar')['/a/lidar'] == '/scan'
    (warning,) = plan(streams, [robot('a')], parse_choices(['/scan'], streams)).warnings
    assert warning.startswith('/scan is not played')


def test_recorded_data_is_not_mixed_with_that_of_a_running_driver():
    streams = [*camera('/front'), SourceTopic('/odom', 'odometry', SensorRole.ODOMETRY)]
    with pytest.raises(FeedError, match='/driver already publishes on /a/camera/image_raw'):
        plan(streams, [robot('a')], publisher_of=lambda topic: '/driver')
    found = plan(streams, [robot('a')], publisher_of=lambda t: '/base' if t == '/a/odom' else '')
    assert '/a/odom' not in [route.topic for route in found.routes]
    assert found.warnings == ('/base already publishes on /a/odom; stop it to play /odom',)
