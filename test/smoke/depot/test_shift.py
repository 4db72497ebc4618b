"""The shift: a worker stores its figures in the swarm, and the report adds them up."""

from __future__ import annotations

import asyncio

from swarm_testing.polling import until
from swarm_testing.smoke_swarms import run_command

from swarm_consensus.features.fleet.tasks.shift.protocol.figures import HOURS


async def test_report_shows_the_time_that_a_worker_has_counted(robot_1, body):
    await until(lambda: robot_1.range(f'{HOURS}robot_3/'), lambda x: x.items)
    report = await asyncio.to_thread(run_command, 'swarm report --shift --hours 1')
    assert 'robot_3' in report
