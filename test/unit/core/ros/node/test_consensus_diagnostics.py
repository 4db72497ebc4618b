"""Observers of /diagnostics see the status that the robot reported."""

from __future__ import annotations

from dataclasses import replace

from diagnostic_msgs.msg import DiagnosticStatus
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.loop.values.events import PeerLink, RadioStatus
from swarm_consensus.core.ros.node.consensus_diagnostics import diagnosis, parse_diagnostic_extras
from swarm_consensus.views.picture import Picture


def test_stalled_replication_warns() -> None:
    swarm = VirtualSwarm(1)
    swarm.elect()
    link = PeerLink('r2', 0.25, None, None, 0)

    def diagnosed(**radio: object) -> DiagnosticStatus:
        return diagnosis(replace(swarm.status('r1').status, radio=RadioStatus(**radio)), '/r1')

    healthy = diagnosed(links=(link,))
    values = {pair.key: pair.value for pair in healthy.values}
    assert healthy.level == DiagnosticStatus.OK
    assert values['link r2'] == 'loss out unknown, loss in 25 %, round trip unknown, lag 0'
    own, peer = diagnosed(problem='stuck'), diagnosed(links=(replace(link, problem='stuck'),))
    assert own.level == peer.level == DiagnosticStatus.WARN
    assert own.message.startswith('stuck; ') and peer.message.startswith('r2: stuck; ')


def test_diagnostics_carry_belief_health_and_admission_problem() -> None:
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
    picture = Picture()
    picture.tell_status(status, 0)
    assert picture.look(0).alarms[0] == 'r1: r1 is not in the swarm.yaml of r2'
