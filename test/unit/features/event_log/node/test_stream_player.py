"""Tests of playback QoS and of error handling in the player."""

from __future__ import annotations

from queue import SimpleQueue
from types import SimpleNamespace

import pytest
from rclpy.duration import Duration
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy, qos_profile_sensor_data

from swarm_consensus.core.ros.offered_qos import playback_qos, qos_text
from swarm_consensus.features.event_log.node.player import Player
from swarm_consensus.features.event_log.protocol.records import Channel, StreamPage, StreamRecord

LATCHED = QoSProfile(
    depth=1,
    reliability=ReliabilityPolicy.BEST_EFFORT,
    durability=DurabilityPolicy.TRANSIENT_LOCAL,
    deadline=Duration(seconds=1.5),
)


def test_player_thread_error_is_passed_to_callback() -> None:
    def read(*_):
        raise RuntimeError('broken')

    errors = SimpleQueue()
    player = Player(None, SimpleNamespace(read=read), 'song', 'echo', 1.0, errors.put)
    assert str(errors.get(timeout=60)) == 'broken'
    player.close()


def test_playback_qos_is_compatible_with_original_subscribers() -> None:
    qos = playback_qos(qos_text([qos_profile_sensor_data, LATCHED]))
    assert (qos.durability, qos.deadline) == (LATCHED.durability, LATCHED.deadline)
    assert qos.reliability == ReliabilityPolicy.RELIABLE
    assert playback_qos(qos_text([qos_profile_sensor_data])).durability == DurabilityPolicy.VOLATILE


@pytest.mark.parametrize('text', ['[]', '[{}]', '7', '- depth: 1'])
def test_an_invalid_qos_is_refused(text) -> None:
    with pytest.raises(ValueError, match='recorded QoS is invalid'):
        playback_qos(text)


def test_legacy_records_are_played_with_qos_of_newest_record() -> None:
    records = tuple(
        StreamRecord(offset, 1, 1, b'', Channel('/map', 'cdr', 'std_msgs/msg/String', qos=qos))
        for offset, qos in enumerate(['', qos_text([LATCHED])])
    )
    results = SimpleQueue()

    def read(_stream, begin, _count, tell, _wait_s):
        tell(StreamPage(records[begin(SimpleNamespace(start=0, end=2)) :], 2, 2))

    def create_publisher(_kind, _topic, qos):
        results.put(qos)
        return SimpleNamespace(get_subscription_count=lambda: 0)

    node = SimpleNamespace(create_publisher=create_publisher, destroy_publisher=lambda _: None)
    player = Player(node, SimpleNamespace(read=read), 'maps', 'old_map', 1.0, results.put)
    assert results.get(timeout=60).durability == DurabilityPolicy.TRANSIENT_LOCAL
    player.close()
