"""Runs the examinations on an observation, and combines their results."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import LINK_PROBLEM
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.operations.doctor.causes import causes
from swarm_consensus.operations.doctor.examination import Examination, absent_robots
from swarm_consensus.operations.doctor.machines import examine_machines
from swarm_consensus.operations.doctor.nav2 import examine_nav2
from swarm_consensus.operations.doctor.network.examine import examine_network
from swarm_consensus.operations.doctor.nodes import examine_nodes
from swarm_consensus.operations.doctor.observation import Observation
from swarm_consensus.operations.doctor.open_nodes import examine_open_nodes
from swarm_consensus.operations.doctor.policies import examine_policies
from swarm_consensus.operations.doctor.station import (
    examine_station,
    unlisted_robots,
    with_reasons,
    without_station,
)
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.operations.file_findings import check_findings, start_findings
from swarm_consensus.operations.network_findings import with_cyclone_setting
from swarm_consensus.views.values import SwarmView

_NO_STATION = 'the link: no station has started; if it is late, raise --timeout'


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """
    The result of `swarm doctor`.

    :param swarm: name of the swarm; '' if it is unknown.
    :param statuses: the diagnostic statuses of each robot that is heard.
    :param unexamined: what could not be examined and why, one line each.
    """

    swarm: str
    view: SwarmView
    statuses: Mapping[str, Sequence[NodeStatus]]
    findings: tuple[Finding, ...]
    unexamined: tuple[str, ...]

    def ignoring(self, codes: Collection[str]) -> Diagnosis:
        """Return the diagnosis without the findings of some codes; `unexamined` names those."""
        ignored = sorted({each.code for each in self.findings}.intersection(codes))
        return replace(
            self,
            findings=tuple(each for each in self.findings if each.code not in ignored),
            unexamined=(*self.unexamined, *(f'{code}: found, but ignored' for code in ignored)),
        )

    def to_json(self) -> dict[str, Any]:
        """Return the output of `--json`."""
        return {
            'swarm': self.swarm,
            'heard': list(self.statuses),
            'findings': [each.to_json() for each in self.findings],
            'unexamined': list(self.unexamined),
        }


def diagnose(swarm: Swarm | None, observation: Observation, shell: Mapping[str, str]) -> Diagnosis:
    """
    Judge an observation. This reads the environment and the certificates, but not the network.

    :param shell: the environment before the swarm.yaml was applied to it.
    """
    view = observation.view
    statuses = observation.statuses
    station = observation.station
    network = examine_network(swarm, observation.network)
    absent = absent_robots(swarm, view)
    examined = {*statuses, *unlisted_robots(station, view)}
    deaf = swarm is not None and swarm.network.link != 'shared' and not (statuses or station)
    results = (
        Examination(view.findings, tuple(_unheard(absent, view, examined))),
        Examination(tuple(_link_problems(observation.own_graph_findings, absent))),
        Examination(unexamined=(_NO_STATION,)) if deaf else examine_station(station, view, absent),
        examine_machines(swarm, view, statuses, observation.storage),
        examine_nodes(swarm, view, statuses),
        examine_open_nodes(swarm, statuses, observation.open_nodes),
        examine_nav2(statuses),
        examine_policies(swarm, view, statuses, observation.policies),
        _examine_file(swarm, view, shell),
    )
    found = causes([x for each in results for x in each.findings], network, absent, view)
    found = tuple(without_station(found) if deaf else with_reasons(found, station))
    return Diagnosis(
        observation.swarm,
        view,
        statuses,
        tuple(with_cyclone_setting(each, swarm.network) if swarm else each for each in found),
        tuple(x for each in (network, *results) for x in each.unexamined),
    )


def _unheard(absent: Sequence[str], view: SwarmView, examined: Collection[str]) -> Iterator[str]:
    if peers := [row.robot for row in view.robots if row.heard and row.robot not in examined]:
        yield (
            f'the state and the sensors of {listed(peers)}: alive, but only a station sees them; '
            "give the swarm.yaml on a machine with a person's key"
        )
    if absent or not any(row.heard for row in view.robots):
        yield f'the state and the sensors of {listed(absent) or "the robots"}: not heard'


def _link_problems(findings: Sequence[Finding], absent: Collection[str]) -> Iterator[Finding]:
    """Yield the problems that absent robots report about their links."""
    for each in findings:
        if each.code == LINK_PROBLEM.code and (robots := [x for x in each.robots if x in absent]):
            yield replace(each, robots=tuple(robots))


def _examine_file(swarm: Swarm | None, view: SwarmView, shell: Mapping[str, str]) -> Examination:
    if swarm is None:
        gap = 'settings, budgets, kernel buffers and nodes that never started: give the swarm.yaml'
        return Examination(unexamined=(gap,))
    # Guests and added members load a leader too. `examine_machines` knows each robot's kernel.
    robots = max(len(swarm.robots), sum(row.heard for row in view.robots))
    members = [*(robot.name for robot in swarm.robots), *swarm.members]
    return Examination(
        (
            *start_findings(swarm, len(compose(swarm)), robots, None),
            *check_findings(swarm, set(members), shell),
        )
    )
