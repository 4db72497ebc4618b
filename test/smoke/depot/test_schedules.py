"""Schedules: rules in the log that add a task or begin a mission at regular times."""

from __future__ import annotations

from swarm_testing.polling import until
from swarm_testing.smoke_swarms import run_command


def test_the_schedule_of_swarm_yaml_is_listed(runner, robot_2):
    runner.run(until(robot_2.schedules.list, lambda x: 'new_year' in [y.name for y in x.schedules]))
    assert 'fireworks' in run_command('swarm schedules --robot robot_2')


async def test_a_schedule_begins_a_mission_at_each_occurrence(robot_1, robot_2):
    definition = {'every': '1 s', 'mission': 'patrol', 'overlap': 'allow_all'}
    assert (await robot_1.schedules.create('round', definition)).done
    await until(lambda: robot_2.missions('round@'), lambda x: len(x.missions) >= 2)
    assert (await robot_1.schedules.pause('round')).done
    (state,) = [x for x in (await robot_1.schedules.list()).schedules if x.name == 'round']
    begun = (await robot_1.missions('round@')).missions
    assert [each.name for each in begun] == ['patrol'] * state.started
    assert (await robot_1.schedules.delete('round')).done
