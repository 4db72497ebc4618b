"""Asks the robots for their policies, and compares these with the swarm.yaml."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
import time
from typing import Any

from rclpy.node import Node

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import SETTINGS_DIFFER
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.tuning.client import listing_of
from swarm_consensus.features.tuning.differences import policy_findings
from swarm_consensus.features.tuning.listing import PolicyListing
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.nodes import is_of_swarm
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.srv import Range
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.values import SwarmView

# A request is lost if the robot has not yet discovered the client.
RESEND_S = 1.0
# A stalled robot must not hold the doctor up for its whole timeout.
PATIENCE_S = 6.0


class PolicyCollector:
    """
    Calls `list_policies` on the node of a listener, which owns the clients.

    :ivar listings: by robot; the listener's thread adds to it.
    """

    def __init__(self, listener: Listener, swarm: Swarm | None) -> None:
        self.listings: dict[str, PolicyListing] = {}
        self._listener = listener
        self._swarm = swarm
        self._clients: dict[str, Any] = {}
        self._resend_s: dict[str, float] = {}
        self._give_up_s: dict[str, float] = {}

    def ask(self, statuses: Mapping[str, Sequence[NodeStatus]]) -> bool:
        """Ask the robots that have not answered, and return whether any is worth waiting for."""
        robots = [name for name in _to_ask(self._swarm, statuses) if name not in self.listings]
        now_s = time.monotonic()
        for robot in robots:
            self._give_up_s.setdefault(robot, now_s + PATIENCE_S)
            self._listener.attach(partial(self._call, robot, self._listener.namespace_of(robot)))
        return any(now_s < self._give_up_s[robot] for robot in robots)

    def _call(self, robot: str, namespace: str, node: Node) -> None:
        if robot not in self._clients:
            service = f'{namespace.rstrip("/")}/list_policies'
            self._clients[robot] = node.create_client(Range, service)
        client = self._clients[robot]
        if client.service_is_ready() and time.monotonic() >= self._resend_s.get(robot, 0.0):
            self._resend_s[robot] = time.monotonic() + RESEND_S
            client.call_async(Range.Request()).add_done_callback(partial(self._on_response, robot))

    def _on_response(self, robot: str, future: Any) -> None:
        if (response := future.result()) is not None:
            self.listings[robot] = listing_of(response)


def examine_policies(
    swarm: Swarm | None,
    view: SwarmView,
    statuses: Mapping[str, Sequence[NodeStatus]],
    listings: Mapping[str, PolicyListing],
) -> Examination:
    """Compare the file with the listing of each robot."""
    if swarm is None:
        return Examination()
    known = {robot: listing for robot, listing in listings.items() if listing.swarm == swarm.name}
    files_differ = any(finding.code == SETTINGS_DIFFER.code for finding in view.findings)
    findings: list[Finding] = []
    for _, listing in sorted(known.items()):
        # Without a tuning, that finding has the same cause and names the keys.
        if listing.revision or not files_differ:
            findings += policy_findings(swarm, listing)
    silent = [robot for robot in _to_ask(swarm, statuses) if robot not in known]
    unexamined = (f'the policies in force on {listed(silent)}: no answer',) if silent else ()
    return Examination(tuple(findings), unexamined)


def _to_ask(swarm: Swarm | None, statuses: Mapping[str, Sequence[NodeStatus]]) -> list[str]:
    """Return the robots whose consensus_node reports, if the file has policies."""
    if swarm is None or not swarm.subjects:
        return []
    return [robot for robot, reported in statuses.items() if any(map(is_of_swarm, reported))]
