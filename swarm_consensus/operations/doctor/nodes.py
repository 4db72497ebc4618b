"""Finds the nodes of the file that report nothing. The view has the findings of the others."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.nodes import silent_node_finding
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.views.detectors import OK
from swarm_consensus.views.values import SwarmView


def is_of_swarm(status: NodeStatus) -> bool:
    """Return whether a status is the main one of consensus_node, which the views read."""
    return status.subject.startswith('swarm ')


def silent_nodes(
    swarm: Swarm | None, statuses: Mapping[str, Sequence[NodeStatus]]
) -> list[Finding]:
    """Return a finding for each inference_node of a robot that is heard, if it reports nothing."""
    return [
        replace(silent_node_finding(node.name), robots=(robot.name,))
        for robot in (swarm.robots if swarm else ())
        # Without any status, it is the diagnostics that do not arrive.
        if statuses.get(robot.name)
        for node in robot.inference
        if not any(f'/{node.name}: ' in each.name for each in statuses[robot.name])
    ]


def waiting_robots(statuses: Mapping[str, Sequence[NodeStatus]]) -> list[str]:
    """Return the robots with a node that has had no input yet, and does not warn yet."""
    return [
        robot
        for robot, found in statuses.items()
        if any(each.level == OK and each.values.get('received') == '0' for each in found)
    ]


def examine_nodes(
    swarm: Swarm | None, view: SwarmView, statuses: Mapping[str, Sequence[NodeStatus]]
) -> Examination:
    """
    Return the silent nodes, and the robots whose nodes cannot be examined.

    :param statuses: the diagnostic statuses of each robot that is heard.
    """
    gaps = {
        'the findings of {}: its diagnostics do not arrive': [
            row.robot for row in view.robots if row.robot in statuses and not row.diagnosed
        ],
        'the sensors of {}: a node still waits for its first input': waiting_robots(statuses),
    }
    unexamined = (text.format(listed(robots)) for text, robots in gaps.items() if robots)
    return Examination(tuple(silent_nodes(swarm, statuses)), tuple(unexamined))
