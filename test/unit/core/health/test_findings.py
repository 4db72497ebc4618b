"""Findings of robots and swarms."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.health.finding import (
    Finding,
    Severity,
    findings_from_text,
    findings_to_text,
    merge_findings,
)
from swarm_consensus.core.health.robot.robot_findings import robot_findings
from swarm_consensus.views.findings import ALARMS_PER_CODE, alarm_lines


@pytest.mark.slow
def test_findings_follow_the_loss_of_voters():
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    others = [each for each in ('r1', 'r2', 'r3') if each != leader]
    found = []
    for lost in (None, *others):
        if lost:
            swarm.world.crash(lost)
        swarm.run(20)
        found.append([each.code for each in robot_findings(swarm.status(leader).status)])
    assert found == [[], ['no-spare-voter'], ['no-quorum']]


def test_two_voters_and_a_learner_report_no_spare_voter():
    swarm = VirtualSwarm(3)
    status = replace(swarm.status(swarm.elect()).status, voters=('r1', 'r2'), learners=('r3',))
    assert [each.code for each in robot_findings(status)] == ['no-spare-voter']


@pytest.mark.parametrize(
    ('first', 'second', 'same'),
    [
        ('a write took 2.5 s', 'a write took 11 s', True),
        ('robot_1 is slow', 'robot_2 is slow', False),
        ('10.0.0.1 is silent', '10.0.0.2 is silent', False),
        ('heard in domain 3', 'heard in domain 4', False),
    ],
)
def test_findings_are_merged_if_only_measured_values_differ(first, second, same):
    found = merge_findings(
        [Finding('a', first, robots=('x',)), Finding('a', second, robots=('y',))]
    )
    assert [each.robots for each in found] == ([('x', 'y')] if same else [('x',), ('y',)])


def test_findings_round_trip_through_diagnostics_text():
    found = (Finding('a', 'größe "x"\n', 'fix', Severity.ERROR, ('r1',)), Finding('b', 'c'))
    assert findings_from_text(findings_to_text(found)) == found


@pytest.mark.parametrize('text', ['', '1', '[1]', '[{}]', '[' * 100_000], ids=len)
def test_invalid_findings_are_rejected(text):
    with pytest.raises(ValueError):
        findings_from_text(text)


def test_alarms_report_number_of_omitted_findings():
    lines = alarm_lines(Finding('a', 'slow', robots=(f'r{n}',)) for n in range(ALARMS_PER_CODE + 2))
    assert len(lines) == ALARMS_PER_CODE + 1 and lines[-1] == 'and 2 more of the kind a'
