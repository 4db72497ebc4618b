"""Recall between a robot of release 0.2 and one of this release, and after the update."""

from __future__ import annotations

import asyncio

from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.released import SECOND_RELEASE, sources_of
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import MemoryList, SwarmClient

OLD, NEW = 'robot_1', 'robot_2'
NOTES = {OLD: ('red box', '仓库里有红色的箱子'), NEW: ('the TV is on', 'फर्श पर तेल है', '地上有油')}


async def recall(robot: str, *questions: str) -> list[MemoryList]:
    async with SwarmClient.connect(robot) as client:
        return [
            (await client.memory.recall(each, timeout=WAIT_S)).raise_for_status()
            for each in questions
        ]


def texts(answer: MemoryList) -> list[str]:
    assert (answer.rejected, answer.silent) == ((), ())
    return [each.text for each in answer.memories]


async def wait_until_found(robot: str, question: str) -> None:
    await until(lambda: recall(robot, question), lambda x: x[0].memories and x[0].share >= 1.0)


def test_recall_works_across_releases_and_after_the_upgrade(processes, repository, tmp_path):
    swarm = RobotProcesses(processes, 2, {'memory': True, 'name_probe': 0.5}, steady=False)
    swarm.start(OLD, environment=sources_of(SECOND_RELEASE, repository, tmp_path / 'old'))
    swarm.start(NEW)

    async def mixed() -> None:
        for robot, notes in NOTES.items():
            async with SwarmClient.connect(robot) as client:
                for note in notes:
                    # With an event name, a request that the client resends is stored once.
                    stored = await client.memory.remember(note, event=note, timeout=WAIT_S)
                    stored.raise_for_status()
        await wait_until_found(NEW, 'box')
        await wait_until_found(OLD, 'the')
        for robot in (OLD, NEW):
            # The two analyzers score the first question differently enough to reject a robot.
            answers = await recall(robot, 'red TV', '地上有油', '仓库里有红色的箱子')
            assert list(map(texts, answers)) == [['red box'], ['地上有油'], ['仓库里有红色的箱子']]

    async def updated() -> None:
        await wait_until_found(NEW, '箱子')
        await wait_until_found(OLD, 'TV')
        for robot in (OLD, NEW):
            answers = await recall(robot, 'red TV', 'तेल')
            assert list(map(texts, answers)) == [['red box', 'the TV is on'], ['फर्श पर तेल है']]

    asyncio.run(mixed())
    swarm[OLD].ask_to_end()
    assert swarm[OLD].wait() == 0
    swarm.start(OLD)
    asyncio.run(updated())
