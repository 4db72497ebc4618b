"""
Publish mutated messages on every topic that the nodes of a test's own domain subscribe to.

Topics and types come from the ROS graph. A mutation starts from a valid message: one of the test's
scene, or else one that the nodes have published on that topic, or else the default of the type.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from random import Random
import time
from typing import Any

from lifecycle_msgs.srv import GetState
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_sensor_data
from rclpy.serialization import deserialize_message, serialize_message

from swarm_testing.extreme_values import Mutator, message_class
from swarm_testing.node_probe import NodeProbe

# This QoS profile is compatible with every subscription.
OFFERED = QoSProfile(depth=10, durability=DurabilityPolicy.TRANSIENT_LOCAL)
# A round lasts until all nodes have processed it, but a dead node must not block the test.
ROUND_S, ROUND_MAX_S = 0.035, 2.0
# Most of the scene stays valid, so that the nodes have the inputs to process a mutated message.
SCENE_SHARE = 0.15
# Number of rounds that a mutation lasts, since a tracker confirms only repeated detections.
REPEATS = (1, 1, 1, 1, 2, 8)
# Messages in each round on a topic that is not in the scene.
BURST = 3


@dataclass
class _Topic:
    kind: type
    publisher: Any
    random: Random
    heard: deque[bytes] = field(default_factory=lambda: deque(maxlen=20))
    own: set[int] = field(default_factory=set)
    mutations: list[int] = field(default_factory=list)

    def hear(self, data: bytes) -> None:
        # DDS pads a message with zeros.
        if hash(data.rstrip(b'\0')) not in self.own:
            self.heard.append(data)


class TopicFuzzer:
    """
    Fuzzer that publishes a scene in rounds and mutates the selected topics.

    :param scene: returns the valid messages of one round, by topic.
    :param words: see `Mutator`.
    :param is_exempt: given a valid message and its mutation, returns whether to skip the mutation.
    :ivar subscribed: the topics of each node, by its full name.
    :ivar sent: number of mutated messages sent on each topic.
    :ivar log: the newest mutations.
    """

    def __init__(
        self,
        probe: NodeProbe,
        seed: int,
        scene: Callable[[], Mapping[str, Any]],
        words: Sequence[str],
        is_exempt: Callable[[Any, Any], bool],
    ) -> None:
        self._probe, self._seed, self._scene, self._words = probe, seed, scene, words
        self._is_exempt = is_exempt
        self._topics: dict[str, _Topic] = {}
        self._clients: dict[str, Any] = {}
        self.subscribed: dict[str, set[str]] = {}
        self.sent: Counter[str] = Counter()
        self.log: deque[str] = deque(maxlen=400)
        # Some nodes subscribe only once a topic has a publisher.
        for name, message in scene().items():
            self._add(name, type(message))

    def discover(self) -> None:
        """Find the subscriptions that the nodes have now."""
        node = self._probe.node
        for name, namespace in node.get_node_names_and_namespaces():
            if name == node.get_name():
                continue
            full_name = f'{namespace.rstrip("/")}/{name}'
            if full_name not in self._clients:
                self._clients[full_name] = node.create_client(GetState, f'{full_name}/get_state')
            for topic, types in node.get_subscriber_names_and_types_by_node(name, namespace):
                self.subscribed.setdefault(full_name, set()).add(topic)
                if topic not in self._topics:
                    added = self._add(topic, message_class(types[0]))
                    node.create_subscription(
                        added.kind, topic, added.hear, qos_profile_sensor_data, raw=True
                    )

    def _add(self, name: str, kind: type) -> _Topic:
        publisher = self._probe.publisher(kind, name, OFFERED)
        self._topics[name] = _Topic(kind, publisher, Random(f'{self._seed} {name}'))
        return self._topics[name]

    def play(self, is_mutated: Callable[[str], bool] = lambda topic: False) -> None:
        """Publish one round."""
        scene = self._scene()
        for name, topic in self._topics.items():
            random = topic.random
            if name in scene:
                is_due = not self.sent[name] or random.random() < SCENE_SHARE
                if is_mutated(name) and is_due and not topic.mutations:
                    topic.mutations = [random.getrandbits(64)] * random.choice(REPEATS)
                if topic.mutations:
                    self._mutate(name, serialize_message(scene[name]), topic.mutations.pop())
                else:
                    topic.publisher.publish(scene[name])
            elif is_mutated(name):
                for mutation in [random.getrandbits(64) for _ in range(BURST)]:
                    valid = topic.heard or [serialize_message(topic.kind())]
                    self._mutate(name, valid[mutation % len(valid)], mutation)
        began = time.monotonic()
        asked = [
            client.call_async(GetState.Request())
            for client in self._clients.values()
            if client.service_is_ready()
        ]
        self._probe.turn(ROUND_S)
        self._probe.wait_for(
            lambda: all(each.done() for each in asked) or time.monotonic() > began + ROUND_MAX_S
        )

    def _mutate(self, name: str, data: bytes, mutation: int) -> None:
        topic, mutator = self._topics[name], Mutator(mutation, self._words)
        valid, message = (deserialize_message(data, topic.kind) for _ in range(2))
        data = mutator.mutate(message)
        if not self._is_exempt(valid, message):
            topic.own.add(hash(data.rstrip(b'\0')))
            self.sent[name] += 1
            self.log.append(f'{name}: {"; ".join(mutator.changes)}')
            topic.publisher.publish(data)
