"""The topic of an inference_node with `window`, whose samples become the frames of a tensor."""

from __future__ import annotations

from array import array
from collections.abc import Callable
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.serialization import serialize_message
from std_msgs.msg import Float32MultiArray

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.ros.definitions import type_name
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.sensor_reader import TakenMessage
from swarm_consensus.inference.fields.paths import stamp_ns_of
from swarm_consensus.inference.fields.windows import SampleWindow
from swarm_consensus.inference.finding_kinds import WINDOW_UNUSABLE
from swarm_consensus.inference.node.any_type.topic import deserialized, published_types, sole_type
from swarm_consensus.inference.node.sensor_input import SensorInput

# The queue of DDS holds the samples of this time while the node is busy, up to a number.
QUEUE_S = 2.0
DEPTH_MAX = 2_000


class WindowInput(SensorInput):
    """
    Subscribes once a publisher shows the type of the topic.

    :param receive: gets each window as a serialized Float32MultiArray, with the age of its end.
    :param on_sample: called for each message of the topic.
    """

    def __init__(
        self,
        node: ManagedNode,
        samples: int,
        receive: Callable[[TakenMessage], bool],
        on_sample: Callable[[], None],
        *,
        settings: NodeParameters,
        group: CallbackGroup,
    ) -> None:
        values: Any = settings.values
        depth = min(DEPTH_MAX, max(samples, round(QUEUE_S * samples / values['window'])))
        super().__init__(
            node,
            None,
            values['topic'],
            self._on_message,
            depth=depth,
            settings=settings,
            group=group,
        )
        self._topic: str = values['topic']
        self._receive = receive
        self._on_sample = on_sample
        self._window = SampleWindow(values['fields'], values['window'], samples)
        self._kind: type | None = None
        self._type_problem = ''
        self._messages = 0

    def examine(self, received: int, *, is_silent: bool) -> Finding | None:
        """Follow the type of the topic, and return why it gives no windows."""
        if self._kind is None or is_silent:
            self._follow_type()
        missing = super().examine(self._messages, is_silent=is_silent)
        problem = self._type_problem or ('' if is_silent else self._window.problem)
        if not problem:
            return missing
        return WINDOW_UNUSABLE.finding(f'{problem} ({self.topic_name})', WINDOW_UNUSABLE.fix)

    def _follow_type(self) -> None:
        types = published_types(self._node, self._topic)
        if not types or (self._kind is not None and type_name(self._kind) in types):
            return
        try:
            kind = sole_type(self.topic_name, types)
        except ValueError as error:
            self._type_problem = str(error)
            return
        self.destroy()
        self._kind = kind
        self._type_problem = ''
        self.subscribe(kind)

    def _on_message(self, taken: TakenMessage) -> bool:
        assert self._kind is not None
        self._messages += 1
        self._on_sample()
        try:
            message = deserialized(self.topic_name, taken.data, self._kind)
        except ValueError as error:
            self._window.problem = str(error)
            return False
        now_ns = self._node.get_clock().now().nanoseconds
        stamp_ns = stamp_ns_of(message) or now_ns - taken.age_ns
        if (window := self._window.add(message, stamp_ns)) is not None:
            tensor = Float32MultiArray(data=array('f', window.tobytes()))
            self._receive(TakenMessage(serialize_message(tensor), max(0, now_ns - stamp_ns), 0))
        return False
