"""Observers of /diagnostics see the status that the robot reported."""

from __future__ import annotations

from dataclasses import replace

from diagnostic_msgs.msg import DiagnosticStatus
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.node.consensus_diagnostics import (
    ADMISSION,
    diagnosis,
    parse_diagnostic_extras,
)
from swarm_consensus.core.runtime_types.events import PeerLink, RadioStatus
from swarm_consensus.views.picture import Picture


def test_stalled_replication_warns_and_legacy_robots_are_listed() -> None:
    swarm = VirtualSwarm(1)
    swarm.elect()
    link = PeerLink('r2', 0.25, None, None, 0)

    def diagnosed(**radio: object) -> DiagnosticStatus:
        return diagnosis(replace(swarm.status('r1').status, radio=RadioStatus(**radio)), '/r1')

    healthy = diagnosed(links=(link,), legacy=('r2', 'r3'))
    values = {pair.key: pair.value for pair in healthy.values}
    assert (healthy.level, values['legacy robots']) == (DiagnosticStatus.OK, 'r2 r3')
    assert values['link r2'] == 'loss out unknown, loss in 25 %, round trip unknown, lag 0'
    own, peer = diagnosed(problem='stuck'), diagnosed(links=(replace(link, problem='stuck'),))
    assert own.level == peer.level == DiagnosticStatus.WARN
    assert own.message.startswith('stuck; ') and peer.message.startswith('r2: stuck; ')


def test_diagnostics_carry_belief_health_and_admission_problem() -> None:
    """This also works for a robot of an earlier release, which reports fewer fields."""
    swarm = VirtualSwarm(1)
    swarm.elect()
    status = replace(
        swarm.status('r1').status,
        sees='no frame',
        sight_problems=('no frame: why', 'old stamps'),
        admission='r1 is not in the swarm.yaml of r2',
    )
    diagnostic = diagnosis(status, '/r1/consensus_node')
    seen = parse_diagnostic_extras(diagnostic)
    assert seen is not None and (seen.swarm, seen.robot) == ('zoo', 'r1')
    assert (seen.sees, seen.problems) == (status.sees, status.sight_problems)
    assert seen.admission == diagnostic.message == status.admission
    diagnostic.values = [pair for pair in diagnostic.values if pair.key != ADMISSION]
    seen = parse_diagnostic_extras(diagnostic)
    assert seen is not None and (seen.sees, seen.admission) == ('no frame', '')
    picture = Picture()
    picture.tell_status(status, 0)
    assert picture.look(0).alarms[0] == 'r1: r1 is not in the swarm.yaml of r2'
