"""A swarm in virtual time whose cameras watch one subject."""

import math

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecisionReadResponse
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_testing.virtual_swarm import VirtualSwarm


def door(open_probability):
    return math.log(open_probability), math.log(1 - open_probability)


class Site:
    """A swarm whose robots watch the subject `door`; `views` holds what each one sees."""

    def __init__(self, policy, robots=3, labels='open, closed', consensus='', nodes=''):
        answers = f'labels: [{labels}], ' if labels else ''
        text = (
            f'swarm: team\nrobots: {robots}\nconsensus: {{name_probe: 0, {consensus}}}\n'
            f'subjects:\n  door: {{{answers}{policy}}}\n{nodes}'
        )
        settings = settings_of(parse_swarm(text, 'swarm.yaml'))
        self.swarm = VirtualSwarm.of_settings(settings, slot_ns=MILLISECOND)
        self.robots = self.swarm.robots
        self.views = {}
        self.run = self.swarm.run
        self.swarm.elect()
        states = [self.swarm.runtime(robot).state for robot in self.robots]
        self.swarm.run_until(lambda: all(state.index for state in states))

    def cameras(self, *timings_s):
        """Start unsynchronized cameras, each with a period and a latency; by default 5 Hz."""
        timings_s = timings_s or [(0.2, 0.03)] * len(self.robots)
        for robot, (period_s, latency_s) in zip(self.robots, timings_s, strict=True):
            self.swarm.every(period_s, lambda r=robot, age_s=latency_s: self._look(r, age_s))
            self.run(period_s / len(self.robots))
        return self

    def _look(self, robot, age_s):
        if (view := self.views.get(robot)) is not None:
            self.believe(robot, view() if callable(view) else view, age_s=age_s)

    def believe(self, robot, numbers, subject='door', age_s=0.0):
        self.swarm.world.put(robot, BeliefSeen(subject, 0, numbers, round(age_s * SECOND)))

    def show(self, seconds, *views):
        """Show one view to all robots, or one to each; None covers the lens."""
        views = views * len(self.robots) if len(views) == 1 else views
        self.views = dict(zip(self.robots, views, strict=True))
        self.run(seconds)

    def read(self, robot='robot_1', subject='door', linearizable=False):
        key = self.swarm.read(robot, subject, linearizable)
        decisions = self.swarm.wait_for(key, DecisionReadResponse).decisions
        return decisions[-1] if decisions else None

    def published(self, robot='robot_1'):
        return self.swarm.decisions(robot)

    def findings(self, robot):
        return {finding.code: finding for finding in self.swarm.status(robot).status.findings}

    def bytes_in(self, seconds):
        before = self.swarm.world.network.bytes
        self.run(seconds)
        return self.swarm.world.network.bytes - before
