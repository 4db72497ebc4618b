"""Turns the diagnostic statuses of a robot's other nodes into findings; it detects nothing."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from swarm_consensus.core.decisions.belief_health import listed
from swarm_consensus.core.health.finding import Finding, findings_from_text
from swarm_consensus.core.node.consensus_diagnostics import FINDINGS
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
        Finding(
            'node-silent',
            f'{node.name} reports nothing on /diagnostics',
            'see in its log why it has ended or does not start',
            robots=(robot.name,),
        )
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
    Return the findings of the nodes.

    :param statuses: the diagnostic statuses of each robot that is heard.
    """
    findings = silent_nodes(swarm, statuses)
    for robot, found in statuses.items():
        findings += [replace(x, robots=(robot,)) for each in found for x in _findings(each)]
    gaps = {
        'the findings of {}: its release is older, or its diagnostics do not arrive': [
            row.robot for row in view.robots if row.robot in statuses and not row.diagnosed
        ],
        'the sensors of {}: a node still waits for its first input': waiting_robots(statuses),
    }
    unexamined = (text.format(listed(robots)) for text, robots in gaps.items() if robots)
    return Examination(tuple(findings), tuple(unexamined))


def _findings(status: NodeStatus) -> Iterator[Finding]:
    if status.level == OK or is_of_swarm(status):
        return
    try:
        found = findings_from_text(status.values.get(FINDINGS, '[]'))
    except ValueError:
        found = ()  # the message still says what is wrong
    node = status.name.partition(': ')[0].rpartition('/')[2]
    yield from found or [Finding('node-problem', f'{node}: {status.subject}: {status.message}')]
