"""Recall: each robot keeps memories, and one query searches those of all robots."""

from __future__ import annotations

from swarm_testing.polling import until


async def test_a_query_finds_the_memories_of_other_robots_but_no_secret(robot_1, robot_2):
    assert (await robot_2.memory.remember('the ladder key is here', kind='secret')).done
    assert (await robot_2.memory.remember('ladder by the gate', place=(8.0, 2.0))).done
    found = await until(lambda: robot_1.memory.recall('ladder'), lambda x: x.memories)
    (memory,) = found.memories
    assert (memory.text, memory.robot, memory.place) == ('ladder by the gate', 'robot_2', (8, 2))
    assert len((await robot_2.memory.recall('ladder')).memories) == 2
