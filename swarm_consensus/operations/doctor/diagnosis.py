"""Listens to a swarm, runs the examinations and combines their results."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
import time

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.operations.doctor.causes import causes
from swarm_consensus.operations.doctor.examination import LISTEN_MIN_S, Scope, absent_robots
from swarm_consensus.operations.doctor.network.examine import examine_network
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.values import SwarmView

_POLL_S = 0.2


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """
    The result of `swarm doctor`.

    :param unexamined: what could not be examined and why, one line each.
    """

    view: SwarmView
    findings: tuple[Finding, ...]
    unexamined: tuple[str, ...]


def diagnose(swarm: Swarm | None, name: str, deadline_s: float) -> Diagnosis:
    """
    Examine a swarm in the ROS domain of the environment.

    :param name: name of the swarm; '' selects the first one discovered.
    :param deadline_s: the `time.monotonic()` at which to stop waiting for robots.
    """
    with Listener(name) as listener, ThreadPoolExecutor(1) as pool:
        scope = Scope(swarm, listener.look, deadline_s)
        probing = pool.submit(examine_network, scope)
        time.sleep(LISTEN_MIN_S)
        while time.monotonic() < deadline_s and (scope.absent() or not scope.heard()):
            time.sleep(_POLL_S)
        network = probing.result()
        view = listener.look()
    heard = any(row.heard for row in view.robots)
    findings = causes(getattr(view, 'findings', ()), network, absent_robots(swarm, view), heard)
    return Diagnosis(view, findings, network.unexamined)
