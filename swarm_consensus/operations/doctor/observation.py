"""Listens to a swarm and probes its network. `diagnosis.py` judges the result."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
import time

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import NO_QUORUM
from swarm_consensus.core.health.open_nodes import OpenNodes
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.tuning.listing import PolicyListing
from swarm_consensus.operations.doctor.examination import LISTEN_MIN_S, Scope, absent_robots
from swarm_consensus.operations.doctor.machines import LocalStorage, observe_storage
from swarm_consensus.operations.doctor.nav2 import awaits_inputs
from swarm_consensus.operations.doctor.network.examine import NetworkObservation, observe_network
from swarm_consensus.operations.doctor.nodes import is_of_swarm, silent_nodes, waiting_robots
from swarm_consensus.operations.doctor.open_nodes import observe_open_nodes
from swarm_consensus.operations.doctor.policies import PolicyCollector
from swarm_consensus.operations.doctor.station import unlisted_robots
from swarm_consensus.operations.doctor.statuses import NodeStatus, StatusCollector
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.values import SwarmView

_POLL_S = 0.2
# The subject of the status of station_node.
_STATION = 'station'
# The subject of a status that only a robot whose link is not shared publishes.
_GATEWAY = 'stations'
# Within this many reports of consensus_node, the slowest status of a robot has arrived too.
_REPORTS_MIN = 4


@dataclass(frozen=True, slots=True)
class Observation:
    """
    Everything that the doctor collects, as plain data.

    :param swarm: name of the swarm; '' if it is unknown.
    :param statuses: the diagnostic statuses of each robot that is heard.
    :param station: the status of this machine's station; None if none has arrived.
    :param own_graph_findings: the findings on the graph of this machine's robots. They are
        collected only if a station is used and a robot is absent.
    :param network: None if the network was not surveyed.
    :param policies: the policies in force on each robot that has told them.
    :param open_nodes: those of this machine; None without a swarm.yaml, or if the swarm is open.
    """

    swarm: str
    view: SwarmView
    statuses: Mapping[str, Sequence[NodeStatus]]
    station: NodeStatus | None
    own_graph_findings: tuple[Finding, ...]
    storage: LocalStorage
    network: NetworkObservation | None
    policies: Mapping[str, PolicyListing] = field(default_factory=dict)
    open_nodes: OpenNodes | None = None


def observe(
    swarm: Swarm | None, name: str, deadline_s: float, own_domain: int | None = None
) -> Observation:
    """
    Observe a swarm in the ROS domain of the environment.

    :param name: name of the swarm; '' selects the first one discovered.
    :param deadline_s: the `time.monotonic()` at which to stop waiting for robots.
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

        probing = pool.submit(observe_network, Scope(swarm, lambda: look()[0], deadline_s))
        time.sleep(LISTEN_MIN_S)
        local = None
        if own_domain is not None and absent_robots(swarm, look()[0]):
            # A robot whose link is down can report that only on its own graph.
            local = stack.enter_context(Listener(name, domain_id=own_domain))
        policies = PolicyCollector(listener, swarm)
        while time.monotonic() < deadline_s:
            view, statuses = look()
            awaits_policies = policies.ask(statuses)
            if not awaits_policies and _is_complete(swarm, view, statuses):
                break
            time.sleep(_POLL_S)
        network = probing.result()
        view, statuses = look()
        own_graph_findings = local.look().findings if local else ()
    return Observation(
        swarm=view.swarm or name,
        view=view,
        statuses=statuses,
        station=collector.newest(_STATION),
        own_graph_findings=own_graph_findings,
        storage=observe_storage(swarm, statuses),
        network=network,
        policies=policies.listings,
        open_nodes=observe_open_nodes(swarm),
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
        absent_robots(swarm, view)
        or silent_nodes(swarm, statuses)
        or waiting_robots(statuses)
        or any(map(awaits_inputs, statuses.values()))
    )
    # An election may end this within the time of the doctor.
    passing = any(each.code == NO_QUORUM.code for each in view.findings)
    return bool(statuses) and reported and not pending and not passing
