"""A real robot runs a mission from beside swarm.yaml, and programs wait for tasks."""

import argparse
import asyncio

from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import LONG_DUTY, RobotProcesses

from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.tasks import cli

CODE = """
async def carry(mission, given):
    return (await mission.task((1, 0), to=(2, 0), data='pallet', priority=3)).robots
"""
WAIT_S = 200


async def add(swarm, words):
    parser = argparse.ArgumentParser()
    cli.add_arguments(parser)
    words = f'add {words} --robot robot_1 --timeout {WAIT_S}'
    return await cli._add(parser.parse_args(words.split()), swarm.tasks)


async def use():
    steps = []

    async def work(task):
        steps.append((task.task, task.step))

    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as swarm:
        while not (await swarm.get('any')).status.answered:
            await asyncio.sleep(0.1)
        serving = asyncio.create_task(swarm.tasks.serve(work, position=(0, 0), transports=True))
        (await swarm.begin_mission('m', 'carry', timeout=WAIT_S)).raise_for_status()
        run = await swarm.wait_mission('m', timeout=WAIT_S)
        assert run.completed and run.mission.result == ['robot_1']
        assert ('m/1.1', 'dropoff') in steps
        assert await add(swarm, 'near 1 0 --wait') == 0
        assert await add(swarm, 'near 1 0 --wait') == 1
        assert await add(swarm, 'late 1 0 --capability fly --closes-in 0.1 --wait') == 3
        assert await add(swarm, 'open 1 0 --capability fly --wait-timeout 0.1') == 4
        assert (await swarm.tasks.wait('missing')).status is Status.REFUSED
        serving.cancel()
        await asyncio.wait([serving])


def test_mission_and_programs_wait_for_tasks(processes, tmp_path):
    (tmp_path / 'depot.py').write_text(CODE)
    file = tmp_path / 'swarm.yaml'
    file.write_text("swarm: s\nrobots: 1\nconsensus: {missions: ['depot:carry']}\n")
    given = compose(load_swarm(file))[0].parameters
    code = {name: given[name] for name in ('missions', 'mission_folder')}
    RobotProcesses(processes, 1, {**LONG_DUTY, **code}).start_all()
    asyncio.run(asyncio.wait_for(use(), WAIT_S))
    with NodeProbe('/robot_1') as probe:
        waited = SwarmClient(probe.node, discovery_timeout=WAIT_S).tasks.wait('near')
        probe.wait_for(waited.done)
        assert waited.result().done
