"""Listens to a swarm, runs the examinations and combines their results."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, replace
import time
from typing import Any

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.settings.compose import compose
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.subjects.belief_health import listed
from swarm_consensus.operations.doctor.causes import causes
from swarm_consensus.operations.doctor.examination import (
    LISTEN_MIN_S,
    Examination,
    Scope,
    absent_robots,
)
from swarm_consensus.operations.doctor.machines import examine_machines
from swarm_consensus.operations.doctor.network.examine import examine_network
from swarm_consensus.operations.doctor.nodes import (
    examine_nodes,
    is_of_swarm,
    silent_nodes,
    waiting_robots,
)
from swarm_consensus.operations.doctor.station import (
    examine_station,
    unlisted_robots,
    with_reasons,
    without_station,
)
from swarm_consensus.operations.doctor.statuses import NodeStatus, StatusCollector
from swarm_consensus.operations.file_findings import check_findings, start_findings
from swarm_consensus.operations.network_findings import with_cyclone_setting
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.values import SwarmView

_POLL_S = 0.2
# The subjects of the statuses of station_node, and of a robot whose link is not shared.
_STATION, _GATEWAY = 'station', 'stations'
# Within this many reports of consensus_node, the slowest status of a robot has arrived too.
_REPORTS_MIN = 4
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

    def to_json(self) -> dict[str, Any]:
        """Return the output of `--json`."""
        return {
            'swarm': self.swarm,
            'heard': list(self.statuses),
            'findings': [each.to_json() for each in self.findings],
            'unexamined': list(self.unexamined),
        }


def diagnose(
    swarm: Swarm | None,
    name: str,
    deadline_s: float,
    shell: Mapping[str, str],
    own_domain: int | None = None,
) -> Diagnosis:
    """
    Examine a swarm in the ROS domain of the environment.

    :param name: name of the swarm; '' selects the first one discovered.
    :param deadline_s: the `time.monotonic()` at which to stop waiting for robots.
    :param shell: the environment before the swarm.yaml was applied to it.
    :param own_domain: if a station is used, the domain of the robots on this machine.
    """
    collector = StatusCollector()
    with ExitStack() as stack:
        listener = stack.enter_context(Listener(name, extend=collector.subscribe))
        pool = stack.enter_context(ThreadPoolExecutor(1))

        def look() -> tuple[SwarmView, dict[str, list[NodeStatus]]]:
            view = listener.look()
            heard = (row.robot for row in view.robots if row.heard)
            statuses = collector.by_robot({x: listener.namespace_of(x) for x in heard})
            on_robot = collector.subjects() & {_STATION, _GATEWAY} == {_GATEWAY}
            # The status of a robot never reaches the graph of another one.
            alive = [row.robot for row in view.robots if row.state == 'alive']
            unlisted = unlisted_robots(collector.newest(_STATION), view)
            return _as_heard(view, alive if on_robot else unlisted), statuses

        probing = pool.submit(examine_network, Scope(swarm, lambda: look()[0], deadline_s))
        time.sleep(LISTEN_MIN_S)
        local = None
        if own_domain is not None and absent_robots(swarm, look()[0]):
            # A robot whose link is down can report that only on its own graph.
            local = stack.enter_context(Listener(name, domain_id=own_domain))
        while time.monotonic() < deadline_s and not _is_complete(swarm, *look()):
            time.sleep(_POLL_S)
        network = probing.result()
        view, statuses = look()
        on_own_graph = local.look().findings if local else ()
    absent = absent_robots(swarm, view)
    station = collector.newest(_STATION)
    examined = {*statuses, *unlisted_robots(station, view)}
    deaf = swarm is not None and swarm.network.link != 'shared' and not (statuses or station)
    results = (
        Examination(view.findings, tuple(_unheard(absent, view, examined))),
        Examination(tuple(_link_problems(on_own_graph, absent))),
        Examination(unexamined=(_NO_STATION,)) if deaf else examine_station(station, view, absent),
        examine_machines(swarm, view, statuses),
        examine_nodes(swarm, view, statuses),
        _examine_file(swarm, view, shell),
    )
    found = causes([x for each in results for x in each.findings], network, absent, view)
    found = tuple(without_station(found) if deaf else with_reasons(found, station))
    return Diagnosis(
        view.swarm or name,
        view,
        statuses,
        tuple(with_cyclone_setting(each, swarm.network) if swarm else each for each in found),
        tuple(x for each in (network, *results) for x in each.unexamined),
    )


def _as_heard(view: SwarmView, robots: Collection[str]) -> SwarmView:
    """Count live robots as heard although their status cannot arrive here."""
    rows = (replace(row, heard=True) if row.robot in robots else row for row in view.robots)
    return replace(view, robots=tuple(rows))


def _is_complete(
    swarm: Swarm | None, view: SwarmView, statuses: Mapping[str, Sequence[NodeStatus]]
) -> bool:
    """Return whether more listening would add nothing."""
    reported = all(
        any(is_of_swarm(each) and each.count >= _REPORTS_MIN for each in found)
        for found in statuses.values()
    )
    pending = (
        absent_robots(swarm, view) or silent_nodes(swarm, statuses) or waiting_robots(statuses)
    )
    # An election may end this within the time of the doctor.
    passing = any(each.code == 'no-quorum' for each in view.findings)
    return bool(statuses) and reported and not pending and not passing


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
        if each.code == 'link-problem' and (robots := [x for x in each.robots if x in absent]):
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
