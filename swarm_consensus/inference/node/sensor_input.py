"""The sensor topic of inference_node: its subscription, its reader, and its lost frames."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.patches.receive_buffers import granted_buffer_bytes, relieve_sockets
from swarm_consensus.core.ros.processes import shared_memory
from swarm_consensus.core.ros.processes.domains import dds_ports
from swarm_consensus.core.ros.sensor_reader import PAUSE_S_MAX, SensorReader, TakenMessage
from swarm_consensus.core.ros.sensor_subscription import SensorSubscription
from swarm_consensus.core.ros.silent_topics import SilentTopics
from swarm_consensus.inference.node.frame_loss import FrameCounts, FrameLoss, SensorPath


class SensorInput:
    """
    Receives frames from construction until `destroy`; call `examine` for each report.

    :param message_type: None waits for `subscribe`.
    :param receive: as for `SensorReader`.
    """

    def __init__(
        self,
        node: ManagedNode,
        message_type: type | None,
        topic: str,
        receive: Callable[[TakenMessage], bool],
        *,
        depth: int,
        settings: NodeParameters,
        group: CallbackGroup,
    ) -> None:
        self._node = node
        self._is_raw_image = message_type is not None and message_type.__name__ == 'Image'
        self._loss = FrameLoss()
        self._totals = FrameCounts()
        self._silent_topics = SilentTopics(node)
        self._absence: Finding | None = None
        self._can_use_udp = shared_memory.can_switch_to_udp()
        values: Any = settings.values
        self.reader = SensorReader(node.context, receive, node.raise_in_executor)
        self.topic_name: str = node.resolve_topic_name(topic)
        self._make_subscription = partial(
            SensorSubscription,
            node,
            topic=topic,
            receive=self.reader,
            depth=depth,
            reliability=values['reliability'],
            settings=settings,
            group=group,
        )
        self._subscription: SensorSubscription | None = None
        if message_type is not None:
            self.subscribe(message_type)

    def subscribe(self, message_type: type) -> None:
        """Begin to receive; there must be no subscription."""
        self._subscription = self._make_subscription(message_type)

    def set_input_timeout(self, timeout_s: float) -> None:
        """Take frames often enough that a pause does not look like a silent sensor."""
        self.reader.pause_s = min(PAUSE_S_MAX, timeout_s / 2) if timeout_s else PAUSE_S_MAX

    def examine(self, received: int, *, is_silent: bool) -> Finding | None:
        """
        Adapt to the publishers and to losses, and return why frames do not arrive.

        :param received: the number of frames so far.
        :param is_silent: whether no frame has arrived for `input_timeout`.
        """
        if self._subscription is not None:
            self._subscription.follow_publishers()
        if self._subscription is None or not self._subscription.has_publisher:
            self._loss = FrameLoss()
            self._absence = self._silent_topics.finding(self.topic_name) if is_silent else None
            return self._absence
        self._count(received)
        if not self._loss.has_enough_reports:
            # A new publisher gets some time for its first frame.
            return self._absence if is_silent else None
        if not is_silent and not self._loss.loses_most:
            return None
        path = self._path()
        finding = self._loss.finding(path, is_silent=is_silent)
        if finding is not None and self._loss.is_cured_by_udp(path):
            self._can_use_udp = False
            assert self._node.executor is not None
            # The restart destroys the entities that the caller still uses.
            self._node.executor.create_task(self._restart_with_udp)
            return replace(finding, fix='wait while this node restarts with UDP')
        return finding

    def destroy(self) -> None:
        """Unsubscribe."""
        if self._subscription is not None:
            self._subscription.destroy()
            self._subscription = None

    def _count(self, received: int) -> None:
        before = self._totals
        lost = self.reader.lost
        dropped = before.dropped_datagrams
        # A healthy sensor does not pay for the search for the sockets.
        if lost > before.lost or received == before.received:
            dropped = relieve_sockets(dds_ports(self._node.context.get_domain_id()))
        self._totals = FrameCounts(received, lost, dropped)
        self._loss.add(
            FrameCounts(
                received - before.received, lost - before.lost, dropped - before.dropped_datagrams
            )
        )

    def _path(self) -> SensorPath:
        assert self._subscription is not None
        return SensorPath(
            topic=self.topic_name,
            is_raw_image=self._is_raw_image,
            is_publisher_reliable=bool(self._subscription.are_publishers_reliable()),
            is_subscription_reliable=self._subscription.is_reliable,
            has_shared_memory=shared_memory.is_in_use(),
            can_use_udp=self._can_use_udp and self._node.can_restart,
            buffer_bytes=granted_buffer_bytes(),
            frame_bytes=self.reader.message_bytes,
        )

    def _restart_with_udp(self) -> None:
        if not self._node.can_restart:
            return
        try:
            shared_memory.switch_to_udp()
        except OSError as error:
            self._node.get_logger().warning(f'the switch to UDP failed: {error}')
            return
        self._node.restart_process(
            'most frames are lost, and the shared memory of a driver with default settings is too '
            'small for large frames: this node restarts with UDP'
        )
