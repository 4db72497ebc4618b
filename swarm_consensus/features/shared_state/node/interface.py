"""Services and topic of the shared state in consensus_node."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rclpy.event_handler import PublisherEventCallbacks, QoSPublisherMatchedInfo

from swarm_consensus.core.ros.node.node_part import LazyPart, PartContext
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.msg import SharedEvent
from swarm_consensus.srv import SharedChange, SharedRead

if TYPE_CHECKING:
    from swarm_consensus.features.shared_state.node.services import SharedServices


class SharedInterface(LazyPart['SharedServices']):
    """Creates the entities, and loads `SharedServices` on first use."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(SharedChange, 'shared_change', self._forward(lambda part: part.on_change))
        self._serve(SharedRead, 'shared_read', self._forward(lambda part: part.on_read))
        self._publisher = None
        if depth := context.values['shared_events_depth']:
            self._publisher = self._advertise(
                SharedEvent,
                'shared_events',
                reliable_qos(depth),
                event_callbacks=PublisherEventCallbacks(matched=self._on_matched),
            )

    def create(self) -> SharedServices:
        """Import and create the services."""
        from swarm_consensus.features.shared_state.node.services import SharedServices

        return SharedServices(self._context, self._publisher)

    def _on_matched(self, info: QoSPublisherMatchedInfo) -> None:
        self.load().on_matched(info)
