"""
A `World` whose robots use an access point as Fast DDS does on the shared link.

A frame is copied to every subscriber of its topic, so a direct frame without an inbox publisher
reaches other robots too. Participants announce themselves. Endpoint discovery and ARP are omitted.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from functools import partial
from random import Random
from typing import Any

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.loop.values.events import FrameArrived, Input, Output
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.link.inbox_topics import (
    InboxPublishers,
    detours_over_control,
    expected_receivers,
    group_topic,
    inbox_topic,
)
from swarm_consensus.core.radio.pacing.marks import UNMARKED
from swarm_consensus.core.radio.wire.frame import TrafficClass, direct_receiver
from swarm_consensus.core.ros.patches.packet_marks import Publish
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.simulation.access_point import SharedChannel
from swarm_consensus.simulation.in_process import CachingCodec, CachingCommandCodec
from swarm_consensus.simulation.world import World

CONTROL, BULK = 'control', 'bulk'
ANNOUNCEMENT_BYTES = 572
# A serialized frame without its batch.
HEADER_BYTES = 80
# A robot steps this long after an arrival, with all that has arrived by then.
WAKE_NS = (MILLISECOND // 2, 3 * MILLISECOND // 2)


class _Inboxes(InboxPublishers):
    """The package's choice between an inbox and a detour, without DDS."""

    def __init__(
        self, topic: str, receivers: list[str], others: list[str], clock: Callable[[], float]
    ) -> None:
        self._chosen = topic
        unused: Any = None
        super().__init__(unused, topic, unused, receivers, others, clock, marker=unused)

    def topic_for(self, robot: str, size: int) -> str:
        """Return the topic on which a direct frame is published."""
        self.send(robot, bytes(size), self._create_publisher(self._topic))
        return self._chosen

    def _is_subscribed(self, robot: str) -> bool:
        return True

    def _create_publisher(self, topic: str) -> Publish:
        def publish(data: bytes) -> None:
            self._chosen = topic

        return publish


class DdsWorld(World):
    """
    Robots boot on an unlimited radio. At `attach`, DDS has discovered all of them.

    :ivar packets: IP packets since `attach`, by traffic class, 'detour' and 'discovery'.
    :ivar frames_sent: copies of frames that were sent to a robot that reads them.
    :ivar delays_ns: the one-way delay of each such copy that has arrived.
    """

    def __init__(
        self, seed: int, listener: Callable[[int, str, Output], None], keys: Mapping[str, Keys]
    ) -> None:
        super().__init__(
            seed,
            (),
            listener=listener,
            overhear=False,
            keys=keys,
            codec=CachingCodec(),
            commands=CachingCommandCodec(),
        )
        self.packets: Counter[str] = Counter()
        self.frames_sent = 0
        self.delays_ns: list[int] = []
        self._jitter = Random(f'{seed}/dds')
        self._unread: dict[str, list[Input]] = {}
        self._inboxes: dict[tuple[str, str], _Inboxes] = {}
        self._subscribers: dict[str, list[str]] = {}

    def attach(self, channel: SharedChannel) -> None:
        """Move all traffic to a channel, whose first stations are the robots."""
        self.network.access_point = channel
        robots = self.robots
        for robot in robots:
            self.network.station(robot)
            receivers = expected_receivers(robot, robots, self.config(robot).voters_max)
            others = [other for other in robots if other != robot]
            for topic, grouped in ((CONTROL, others), (BULK, [])):
                for name in (topic, inbox_topic(topic, robot), group_topic(topic, robot)):
                    self._subscribers.setdefault(name, []).append(robot)
                self._inboxes[robot, topic] = _Inboxes(
                    topic, receivers, grouped, lambda: self.now_ns / SECOND
                )
            self.at(self.now_ns + self._jitter.randrange(SECOND), partial(self._announce, robot))

    def _relay(self, sender: str, arrival: FrameArrived, packets: tuple[int, ...]) -> None:
        """Send one datagram to each subscriber of a frame's topic."""
        traffic_class = TrafficClass(arrival.header.traffic_class)
        topic = CONTROL if traffic_class <= TrafficClass.AGREEMENT else BULK
        direct = direct_receiver(arrival.header)
        if direct:
            size = HEADER_BYTES + len(arrival.batch)
            topic = self._inboxes[sender, topic].topic_for(direct, size)
            if topic == BULK and detours_over_control(traffic_class, len(arrival.batch)):
                topic = self._inboxes[sender, CONTROL].topic_for(direct, size)
        dscp, now_ns = self._dscp(sender, traffic_class), self.now_ns
        for robot in self._subscribers[topic]:
            if robot == sender:
                continue
            receive = None
            if direct in ('', robot):
                receive = partial(self._receive, sender, robot, arrival, packets, now_ns)
                self.frames_sent += 1
            self.packets[traffic_class.name.lower() if receive else 'detour'] += len(packets)
            self.network.relay(sender, robot, packets, dscp=dscp, now_ns=now_ns, on_arrival=receive)

    def _announce(self, robot: str) -> None:
        """Send the announcements of one participant, as processes/middleware.py sets them."""
        robots = len(self.robots)
        period_s = max(middleware.ANNOUNCEMENT_S_EACH * robots, middleware.ANNOUNCEMENT_S_MIN)
        period_s = min(period_s, middleware.ANNOUNCEMENT_S_MAX)
        receivers = ['']
        if robots <= middleware.UNICAST_ROBOTS_MAX:
            period_s = max(period_s, robots**2 / middleware.ANNOUNCEMENTS_PER_S)
            receivers += [other for other in self.robots if other != robot]
        for receiver in receivers:
            self.network.relay(
                robot, receiver, (ANNOUNCEMENT_BYTES,), dscp=UNMARKED, now_ns=self.now_ns
            )
        self.packets['discovery'] += len(receivers)
        self.at(self.now_ns + round(period_s * SECOND), partial(self._announce, robot))

    def _receive(
        self, sender: str, robot: str, arrival: FrameArrived, packets: tuple[int, ...], sent_ns: int
    ) -> None:
        if not self.network.passes(sender, robot, packets, self.now_ns):
            return
        self.delays_ns.append(self.now_ns - sent_ns)
        if robot not in self._unread:
            self._unread[robot] = []
            self.at(self.now_ns + self._jitter.randint(*WAKE_NS), partial(self._read, robot))
        self._unread[robot].append(arrival)

    def _read(self, robot: str) -> None:
        self._arrive(self._hosts[robot], self._unread.pop(robot))
