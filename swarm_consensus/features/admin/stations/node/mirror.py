"""
The mirror of one robot: a node in its namespace, with its topics and services.

A DDS endpoint costs about 100 kB here, and discovery in every client. So a mirror that is not
`listed` creates a service only when a client for it appears.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from rclpy.node import Node
from rclpy.parameter import Parameter

from swarm_consensus.core.base.graph.name import InterfaceKind
from swarm_consensus.core.client.discovery import SERVICE_TYPE
from swarm_consensus.features.admin.stations.endpoints import Endpoint
from swarm_consensus.features.admin.stations.node.attempts import RequestAttempts
from swarm_consensus.features.admin.stations.node.calls import StationCalls
from swarm_consensus.features.admin.stations.node.demand import MIRROR_NODE, GraphDemand
from swarm_consensus.features.admin.stations.node.mirrored_input import MirroredInput
from swarm_consensus.features.admin.stations.node.mirrored_service import (
    MirroredService,
    ServiceContext,
)
from swarm_consensus.features.admin.stations.node.mirrored_topic import MirroredTopic


class RobotMirror:
    """
    A robot on the station's graph; call `resume` first.

    :param station: the station's node, whose executor also runs this one.
    :param endpoints: those whose types are installed.
    :param warn: logs a problem.
    :ivar heard: whether the robot is heard.
    :ivar inputs: the input topics, by name.
    """

    def __init__(
        self,
        station: Node,
        robot: str,
        namespace: str,
        endpoints: Sequence[Endpoint],
        *,
        calls: StationCalls,
        attempts: RequestAttempts,
        warn: Callable[[str], None],
        listed: bool,
    ) -> None:
        self.namespace, self.listed = namespace, listed
        self.heard = False
        self._incarnation: int | None = None
        self._node = node = Node(
            MIRROR_NODE,
            namespace=namespace,
            context=station.context,
            use_global_arguments=False,
            enable_rosout=False,
            start_parameter_services=False,
            parameter_overrides=[Parameter('start_type_description_service', value=False)],
        )
        context = ServiceContext(node, robot, calls, attempts, self._request_topics, warn, {})
        self._topics: dict[str, MirroredTopic] = {}
        self._services: dict[str, MirroredService] = {}
        self.inputs = {
            x.name: MirroredInput(node, robot, x, calls) for x in endpoints if x.is_input
        }
        for each in (x for x in endpoints if not x.is_input):
            if each.kind is InterfaceKind.TOPIC:
                admits = self.inputs[each.name].admits if each.name in self.inputs else None
                self._topics[each.name] = MirroredTopic(node, robot, each, calls, admits)
            else:
                # Clients find robots by one of their services.
                always = listed or each.type == SERVICE_TYPE
                self._services[each.name] = MirroredService(context, each, always)
        # The names that are in use; the others need no `update` until they are in demand.
        self._busy: set[str] = set()
        assert station.executor is not None
        self._executor = station.executor
        self._executor.add_node(node)

    @property
    def in_use(self) -> bool:
        """Whether a topic or service is in use; if the robot is not heard, a topic of events."""
        return bool(self._busy)

    def topics_in_use(self) -> list[tuple[str, MirroredTopic]]:
        """Return the topics that have subscribers, with their names."""
        return [(name, self._topics[name]) for name in sorted(self._busy) if name in self._topics]

    def resume(self, incarnation: int) -> None:
        """Offer the topics and services, because the robot is heard."""
        rebooted = incarnation != self._incarnation
        self.heard, self._incarnation = True, incarnation
        for service in self._services.values():
            service.update(called=False)
        for topic in self._topics.values():
            topic.advertise(rebooted=rebooted)

    def suspend(self) -> None:
        """Make the robot look gone, because it is not heard."""
        self.heard = False
        self._withdraw_requests()
        for topic in self._topics.values():
            topic.suspend(topic.in_use)
        self._busy = {name for name, topic in self._topics.items() if topic.in_use}

    def update(self, demand: GraphDemand) -> None:
        """Follow the subscribers and clients on the graph."""
        names = set(self._busy)
        if self.heard:
            names |= demand.subscribed.intersection(self._topics)
            names |= demand.called.intersection(self._services)
            for name, each in self.inputs.items():
                each.update(name in demand.published)
        # Topics first: a client may send its request as soon as the service appears.
        for name in names & self._topics.keys():
            topic = self._topics[name]
            # DDS may match a subscriber before the graph lists it under its node.
            wanted = name in demand.subscribed or topic.has_subscriber
            (topic.update if self.heard else topic.suspend)(wanted)
        for name in names & self._services.keys():
            self._services[name].update(name in demand.called)
        self._busy = {x for x in names if (self._topics.get(x) or self._services[x]).in_use}

    def _request_topics(self) -> None:
        """Request newly subscribed topics, so that they show the effect of the next request."""
        for name, topic in self._topics.items():
            if not topic.in_use and topic.has_subscriber:
                topic.update(wanted=True)
                self._busy.add(name)

    def _withdraw_requests(self) -> None:
        for service in self._services.values():
            service.withdraw()
        for each in self.inputs.values():
            each.withdraw()

    def destroy(self) -> None:
        """End the calls of topics and results, and remove the node."""
        self._withdraw_requests()
        for topic in self._topics.values():
            topic.withdraw()
        self._executor.remove_node(self._node)
        self._node.destroy_node()
