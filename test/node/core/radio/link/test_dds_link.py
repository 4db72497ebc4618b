"""The private link by itself: members in this process, and their relays on loopback."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
import re
import select
import signal
import threading

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until

from swarm_consensus.core.loop.values.events import FramesOutOfReach
from swarm_consensus.core.radio.link import dds_link, inbox_topics
from swarm_consensus.core.radio.link.dds_topics import DdsTopics
from swarm_consensus.core.radio.link.port import FrameLink, link_settings, open_link
from swarm_consensus.core.radio.wire.frame import Frame, FrameHeader, TrafficClass
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.serialized import frame_to_serialized

VALUES = {'swarm': 'field', 'robots': ['a', 'b'], 'network.link': 'private'}


@pytest.fixture
def join(ros_environment) -> Iterator[Callable[..., FrameLink]]:
    links = []

    def opened(name, role='robot', reaches=None, **values):
        links.append(link := open_link({**VALUES, 'robot': name, **values}, role, reaches))
        return link

    yield opened
    for link in links:
        link.destroy()


def frame(to: str, batch: bytes, kind: int = TrafficClass.LOG, sender: str = 'a') -> Frame:
    return Frame(FrameHeader(1, kind, 1, sender, f'>{to}' if to else '', 1, 1, 1), batch)


def deliver(sender: FrameLink, sent: Frame, receiver: FrameLink) -> list[bytes]:
    """Repeat a frame until it arrives, and return all batches that the receiver has got."""
    batches: list[bytes] = []

    def arrived() -> bool:
        sender.send([sent])
        receiver.wait(0.1)
        batches.extend(each.batch for each in receiver.take(1000))
        return sent.batch in batches

    wait_until(arrived)
    return batches


def test_a_direct_frame_reaches_its_receiver_and_a_listener_and_no_other_robot(join):
    members = ('a',), ('b',), ('guest',), ('laptop', 'station'), ('', 'listener')
    with ThreadPoolExecutor() as pool:
        a, b, guest, laptop, listener = pool.map(lambda member: join(*member), members)
    for receiver in (b, guest, laptop, listener):
        deliver(a, frame('', b'to all'), receiver)

    for name, receiver in (('b', b), ('laptop', laptop)):
        deliver(a, frame(name, name.encode()), receiver)
        deliver(a, frame(name, name.encode()), listener)
    deliver(laptop, frame('a', b'from laptop', sender='laptop'), a)
    large = frame('laptop', bytes(60_000), TrafficClass.BULK)
    deliver(a, large, laptop)
    assert set(deliver(a, frame('', b'last'), guest)) <= {b'to all', b'last'}
    assert set(deliver(a, frame('', b'last'), b)) <= {b'to all', b'b', b'last'}

    deliver(a, frame('guest', b'guest'), guest)
    deliver(guest, frame('b', b'from guest', sender='guest'), b)
    assert a.problems() == ()


def test_a_second_station_gets_an_inbox_publisher_until_it_leaves(ros_environment, monkeypatch):
    monkeypatch.setattr(inbox_topics, 'DISCOVERY_S', 0.1)
    contexts = [make_context() for _ in range(3)]
    members = ('a', 'robot'), ('first', 'station'), ('second', 'station')
    robot, first, second = (
        DdsTopics(context, link_settings({**VALUES, 'robot': name}, role))
        for context, (name, role) in zip(contexts, members, strict=True)
    )

    def receivers() -> list[bool]:
        robot.send('second', frame_to_serialized(*frame('second', b'status')))
        return [bool(list(station.receive(0.05))) for station in (second, first)]

    def publishers() -> int:
        robot.prune()
        return first._node.count_publishers('/swarm/frames/stations/to/second')

    wait_until(lambda: receivers() == [True, True])
    wait_until(lambda: receivers() == [True, False] and publishers() == 1)
    second.destroy()
    wait_until(lambda: publishers() == 0)
    robot.destroy()
    first.destroy()
    for context in contexts:
        context.try_shutdown()


def test_a_relay_that_dies_or_hangs_is_reported_and_replaced(join, monkeypatch):
    monkeypatch.setattr(dds_link, 'STUCK_S', 0.2)
    a, b = join('a'), join('b')
    deliver(a, frame('b', b'first'), b)

    b._relay.kill()
    b._relay.wait()
    deliver(a, frame('b', b'second'), b)
    # The restart is over, and is still reported.
    assert b.problems() == (
        'the DDS link is down and restarts: its process was terminated by signal 9',
    )

    a._relay.send_signal(signal.SIGSTOP)
    wait_until(lambda: a.send([frame('b', bytes(1000))] * 100) or a.problems())
    deliver(a, frame('b', b'third'), b)
    wait_until(lambda: a.problems() == b.problems() == ())


def test_urgent_frames_come_first_and_a_simulated_radio_applies(join):
    a, b = join('a'), join('b', reaches=lambda sender: sender != 'far')
    for kind in (TrafficClass.LOG, TrafficClass.BELIEF, TrafficClass.BULK):
        # Each class has its own topic. Repetitions of the first frame arrive before the last one.
        deliver(a, frame('', b'first', kind), b)
        a.send([frame('', b'last', kind)])
        wait_until(lambda: b'last' in [each.batch for each in b.take(1000)])
    a.send([frame('', b'forgotten')])
    b.wait(WAIT_S)
    b.discard_received()

    a.send([frame('', b'bulk', TrafficClass.BULK), frame('', b'belief', TrafficClass.BELIEF)])
    a.send([frame('', b'log'), frame('', b'lost', sender='far')])
    wait_until(lambda: select.select(b._queues, (), (), 0)[0] == b._queues)
    b.wait(WAIT_S)
    arrived = b.take(10)
    wait_until(lambda: arrived.extend(b.take(10)) or len(arrived) >= 4)
    lost = arrived.pop()
    assert [each.batch for each in arrived] == [b'log', b'belief', b'bulk']
    assert lost == FramesOutOfReach(1)

    threading.Timer(0.05, b.wake).start()
    b.wait(10 * WAIT_S)
    assert b.take(10) == []


def test_link_startup_failure_reports_the_cause(join):
    # The resolver refuses this name without asking a name server.
    link = join('a', **{'network.static_peers': ['no..host']})
    wait_until(lambda: 'has not started' not in link.problems()[0])
    assert re.match('the DDS link is down and restarts: .*no..host', link.problems()[0])


def test_link_rejects_a_frame_size_above_the_socket_buffer_limit(join, monkeypatch):
    monkeypatch.setattr(dds_link, '_QUEUE_BYTES', 10_000)
    with pytest.raises(ValueError, match=r'frame_bytes_max is too large .* net\.core\.wmem_max'):
        join('a')
