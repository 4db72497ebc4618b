"""The reader of a sensor, over real DDS: which messages it takes, and how it counts the others."""

from __future__ import annotations

import pytest
import rclpy
from rclpy.duration import Duration
from rclpy.impl.implementation_singleton import rclpy_implementation
from sensor_msgs.msg import Image
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.ros.sensor_reader import LARGE_BYTES, SensorReader


class Camera:
    """A publisher, and a reader whose consumer is satisfied by each message."""

    def __init__(self, probe: NodeProbe, subscription, publishers: int) -> None:
        self.deliveries = []
        self.errors = []
        self.reader = SensorReader(probe.context, self._receive, self.errors.append)
        self.reader.pause_s = 10 * WAIT_S
        self._publishers = [probe.publisher(Image, 'image', 1) for _ in range(publishers)]
        probe.wait_for(lambda: subscription.get_publisher_count() == publishers)
        probe.wait_for_subscriber(self._publishers[0])

    def _receive(self, delivery) -> bool:
        self.deliveries.append(delivery)
        return True

    def send(self, number: int, size: int = LARGE_BYTES) -> None:
        self._publishers[0].publish(Image(data=bytes([number]) * size))
        assert self._publishers[0].wait_for_all_acked(Duration(seconds=WAIT_S))

    def taken(self) -> list[tuple[int, int]]:
        """Return the number of each message, and how many were skipped before it."""
        return [(each.data[-1], each.skipped) for each in self.deliveries]


@pytest.fixture
def probe(ros_environment):
    with NodeProbe('/robot_1') as it:
        yield it


@pytest.fixture
def camera(probe):
    node = rclpy.create_node('reader', namespace='/robot_1', context=probe.context)
    cameras = []

    def make(depth: int = 1, publishers: int = 1) -> Camera:
        subscription = node.create_subscription(Image, 'image', lambda _: None, depth)
        cameras.append(Camera(probe, subscription, publishers))
        cameras[0].reader.start(subscription)
        return cameras[0]

    yield make
    cameras[0].reader.stop()
    node.destroy_node()
    assert not cameras[0].errors


def test_large_messages_stay_in_dds_until_the_reader_resumes(probe, camera):
    it = camera()
    it.send(1)
    probe.wait_for(it.taken)
    for number in (2, 3, 4):
        it.send(number)
    assert it.taken() == [(1, 0)]
    it.reader.resume()
    assert it.taken() == [(1, 0), (4, 2)]
    # If none waits, the next message is taken when it arrives.
    it.reader.resume()
    it.send(5)
    probe.wait_for(lambda: it.taken() == [(1, 0), (4, 2), (5, 0)])
    assert it.reader.lost == 0


@pytest.mark.parametrize(
    ('size', 'options', 'pause_s'),
    [
        (100, {}, None),
        (LARGE_BYTES, {'depth': 2}, None),
        (LARGE_BYTES, {'publishers': 2}, None),
        (LARGE_BYTES, {}, 0.05),
    ],
    ids=['small', 'deeper queue', 'two publishers', 'end of the pause'],
)
def test_other_messages_are_taken_without_resume(probe, camera, size, options, pause_s):
    it = camera(**options)
    it.reader.pause_s = pause_s or it.reader.pause_s
    it.send(1, size)
    probe.wait_for(it.taken)
    it.send(2, size)
    probe.wait_for(lambda: it.taken() == [(1, 0), (2, 0)])


def test_error_from_taking_an_event_does_not_end_the_reader(probe, camera, monkeypatch):
    def fail(_event):
        raise rclpy_implementation.RCLError('failed to take event')

    monkeypatch.setattr(rclpy_implementation.EventHandle, 'take_event', fail)
    it = camera()
    it.send(1)
    probe.wait_for(lambda: it.taken() or it.errors)
    it.send(2)
    it.reader.resume()
    assert it.taken() == [(1, 0), (2, 0)] and it.reader.lost == 0


@pytest.mark.parametrize(
    ('native', 'method', 'error'),
    [
        ('Subscription', 'take_message', rclpy_implementation.RCLError('failed to take message')),
        ('EventHandle', 'take_event', MemoryError()),
    ],
)
def test_other_errors_end_the_reader(probe, camera, monkeypatch, native, method, error):
    def fail(*_):
        raise error

    it = camera()
    monkeypatch.setattr(getattr(rclpy_implementation, native), method, fail)
    it.send(1)
    probe.wait_for(lambda: it.errors)
    assert it.errors.pop() is error
