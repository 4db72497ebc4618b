"""Three robots with schedules, in virtual time."""

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.schedules import messages
from swarm_consensus.features.fleet.schedules.protocol import table
from swarm_consensus.features.fleet.schedules.runtime import ScheduleFeature
from swarm_consensus.simulation.in_process import START_S
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_testing.virtual_swarm import VirtualSwarm

ROBOTS = 'robot_1', 'robot_2', 'robot_3'
ROUND = "round: {every: 10 s, at: '1, 2', overlap: allow_all}"


def robots_with(schedules, more=''):
    text = f'{{swarm: a, robots: 3, schedules: {{{schedules}}}, consensus: {{{more}}}}}'
    return list(settings_of(parse_swarm(text, 'a')))


def ids(*seconds):
    return [f'round@{table.utc_text(1000 * (START_S + each))}' for each in seconds]


class ScheduleDriver:
    """The operator of three robots with schedules."""

    def __init__(self, schedules=ROUND, more='', seed=1, robots=None):
        self.swarm = VirtualSwarm.of_settings(robots or robots_with(schedules, more), seed)
        self.simulation = self.swarm.simulation
        self.simulation.run_until_led()

    def state(self, robot=''):
        return self.swarm.world.runtime(robot or self.simulation.leader).state

    def row(self):
        return self.state().of(table.ScheduleTable).rows['round']

    def tasks(self):
        records = sorted(self.state().tasks.records(), key=lambda each: each.added_index)
        return [each.name for each in records]

    def ask(self, kind, response, *fields):
        key = self.swarm.request(self.simulation.leader, kind, *fields)
        self.swarm.run(0.3)
        return self.swarm.wait_for(key, response, 0)

    def change(self, action, request_id='', name='round'):
        if isinstance(action, str):
            action = table.UpdateSchedule(name, table.ScheduleAction[action])
        return self.ask(
            messages.ScheduleRequest, messages.ScheduleResponse, action, request_id, SECOND
        )

    def findings(self, robot=''):
        runtime = self.swarm.world.runtime(robot or self.simulation.leader)
        feature = runtime.feature(ScheduleFeature)
        return {x.code: str(x) for x in feature.findings(runtime._parts.clock.now_ns())}

    def restart(self, down_s=0.0):
        for robot in ROBOTS:
            self.simulation.crash(robot)
        self.swarm.run(down_s)
        for robot in ROBOTS:
            self.swarm.world.start(robot)
        self.simulation.run_until_led()
