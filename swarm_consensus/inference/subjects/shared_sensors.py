"""Finds robots in swarm.yaml that answer one subject from the same sensor topic."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.settings.problems import listed
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.inference.subjects.questions import answered_subjects

SHARED_SENSOR_FIX = 'give each robot a topic in its own namespace, or give the entry to one robot'


def shared_sensors(swarm: Swarm, *, of_detectors: bool) -> Iterator[str]:
    """Describe each topic that several robots count, for subjects with `detect` or the others."""
    robots: dict[tuple[str, str, str], dict[str, None]] = {}
    for robot in swarm.robots:
        # On the other links a graph ends at its computer, so equal names are different topics.
        graph = '' if swarm.network.link == 'shared' else robot.host or robot.name
        for node in (*robot.inference, *robot.detections, *robot.measurements):
            topic = str(node.parameters.get('topic', ''))
            if topic.startswith('/') and bool(node.parameters.get('detect')) == of_detectors:
                for subject in answered_subjects(node.parameters):
                    robots.setdefault((graph, topic, subject), {})[robot.name] = None
    for (_, topic, subject), names in robots.items():
        if len(names) > 1:
            yield (
                f'{listed(list(names))} answer "{subject}" from the same topic {topic}, but one '
                f'sensor is not {len(names)} witnesses; {SHARED_SENSOR_FIX}'
            )
