"""Findings about the sensors of a node. Only the robot sees its own graph, so it makes them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from difflib import SequenceMatcher
from itertools import islice
import time

from diagnostic_msgs.msg import KeyValue
from rclpy.node import Node

from swarm_consensus.core.health.finding import Finding, findings_to_text
from swarm_consensus.core.health.finding_kinds import (
    TOPIC_NO_PUBLISHER,
    TOPIC_SILENT,
    TRANSFORM_MISSING,
)

NAMES_SHOWN = 3
# A topic of another type is suggested only if its name is this similar, 0..1.
SIMILARITY_MIN = 0.7
# Listing the topics of a large graph is expensive.
REFRESH_S = 5.0


def findings_value(findings: Iterable[Finding]) -> KeyValue:
    """Return the value of a diagnostic status from which `swarm doctor` reads findings."""
    return KeyValue(key='findings', value=findings_to_text(findings))


def missing_transform(text: str) -> Finding:
    """Return the finding for a transform that a node needs and does not get."""
    fix = 'publish the transform, or correct the name of the frame in the driver or in swarm.yaml'
    return TRANSFORM_MISSING.finding(text, fix)


class SilentTopics:
    """Examines topics of one node. The text of each finding begins with `<topic>: `."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._found: dict[str, tuple[Finding, float]] = {}

    def finding(self, topic: str) -> Finding:
        """Return why nothing arrives on a topic, given its resolved name."""
        now_s = time.monotonic()
        if topic not in self._found or now_s - self._found[topic][1] >= REFRESH_S:
            self._found[topic] = self._diagnose_topic(topic), now_s
        return self._found[topic][0]

    def _diagnose_topic(self, topic: str) -> Finding:
        node = self._node
        if node.count_publishers(topic):
            return TOPIC_SILENT.finding(
                f'{topic}: has a publisher, but no message arrives',
                'check that the driver is active and sends; large messages need a reliable '
                'publisher',
            )
        candidates = nearest_topics(topic, node.get_topic_names_and_types(), node.get_namespace())
        published = (text for name, text in candidates if node.count_publishers(name))
        nearest = ', '.join(islice(published, NAMES_SHOWN))
        hint = (
            f'the most similar topics are {nearest}'
            if nearest
            else 'no similar topic has a publisher'
        )
        return TOPIC_NO_PUBLISHER.finding(
            f'{topic}: has no publisher; {hint}',
            "start the driver in the robot's ROS domain, or correct the topic in swarm.yaml",
        )


def nearest_topics(
    topic: str, graph: Sequence[tuple[str, Sequence[str]]], namespace: str
) -> list[tuple[str, str]]:
    """
    Return the topics that may be meant, best first: each name, and a text that describes it.

    :param graph: names and types of all topics.
    :param namespace: of the robot; its own topics come first.
    """
    prefix = namespace.rstrip('/') + '/'
    # A camera offers its images raw or compressed.
    own = {kind for name, kinds in graph if name == topic for kind in kinds}
    related = {kind.replace('Compressed', '') for kind in own}
    ranked = []
    for name, kinds in graph:
        if name == topic or not any(
            kind.startswith('sensor_msgs/') or kind in own for kind in kinds
        ):
            continue
        one = topic.removeprefix(prefix)
        other = name.removeprefix(prefix)
        similarity = SequenceMatcher(None, one, other).ratio()
        # A node that adapts to the publisher's type has no subscription yet, so any sensor may fit.
        fits = not own or any(kind.replace('Compressed', '') in related for kind in kinds)
        if fits or similarity >= SIMILARITY_MIN:
            text = name if own.intersection(kinds) else f'{name} ({kinds[0]})'
            ranked.append((not name.startswith(prefix), -similarity, name, text))
    return [(name, text) for *_, name, text in sorted(ranked)]
