"""Beside a robot of release 0.5.0, old subjects go on, and new ones ask for an update."""

from __future__ import annotations

import asyncio

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.patience import WAIT_S
from swarm_testing.released import FIFTH_RELEASE, sources_of
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.client import AsyncioSwarmClient, Status
from swarm_consensus.core.health.finding import findings_from_text

DOOR = ('clear', 'person')
NEW_SUBJECTS = {
    'subjects': ['animal', 'level', 'door'],
    'subject.level.numbers': ['height'],
    'subject.level.tolerance': [0.1],
    'subject.level.deadline': 600.0,
    'subject.door.labels': list(DOOR),
    'subject.door.fusion': 'any',
    'subject.door.deadline': 600.0,
}


@produces('subject-needs-update')
def test_new_subjects_wait_for_the_update_of_the_last_robot(processes, repository, tmp_path):
    swarm = RobotProcesses(processes, 3)
    updated = swarm.names[:2]
    for robot in updated:
        swarm.start(robot, NEW_SUBJECTS)
    swarm.start('robot_3', environment=sources_of(FIFTH_RELEASE, repository, tmp_path / 'old'))
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()

        async def decide(subject):
            async with AsyncioSwarmClient('robot_1') as one, AsyncioSwarmClient('robot_2') as two:
                deciding = asyncio.create_task(one.decide(subject, timeout=WAIT_S))
                while not deciding.done():
                    for robot, client in zip(updated, (one, two), strict=True):
                        await client.measure('level', {'height': 1.5}, 0.02)
                        probe.believe(robot, 'person', 'door', 0.99, labels=DOOR)
                    await asyncio.wait([deciding], timeout=0.2)
                return deciding.result()

        def findings():
            status = probe.wait_for(lambda: probe.diagnostics.get('robot_1'))
            text = next(pair.value for pair in status.values if pair.key == 'findings')
            return [finding.code for finding in findings_from_text(text)]

        probe.wait_for(lambda: 'subject-needs-update' in findings())
        for subject in ('level', 'door'):
            refused = asyncio.run(decide(subject))
            assert refused.status is Status.REFUSED and not refused.numbers
            assert f"'{subject}' needs an update of robot_3" in refused.reason
        for robot in swarm.names:
            probe.believe(robot, 'cat')
        assert {x.choice for x in probe.wait_for_decision('animal').values()} == {'cat'}

        assert swarm['robot_3'].interrupt() == 0
        probe.forget(['robot_3'])
        swarm.start('robot_3', NEW_SUBJECTS)
        probe.wait_until_ready()
        probe.wait_for(lambda: 'subject-needs-update' not in findings())
        assert asyncio.run(decide('level')).numbers['height'].value == pytest.approx(1.5)
        assert asyncio.run(decide('door')).choice == 'person'
