"""
One seeded run: any number of robots of a crowded swarm request a stop, or the motions, at once.

A stop must reach every running robot in time, also if the leader has just failed. Only a few robots
may broadcast. One robot hears only the leader and the origins, because relays between neighbours
are fast here, and would hide a missing broadcast.
"""

from __future__ import annotations

from enum import Enum, auto
from functools import partial
from random import Random

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.members.ring import ring_neighbours
from swarm_consensus.core.radio.wire.frame import direct_receiver
from swarm_consensus.features.stop.messages import ReleaseRequest, StopNotification, StopRequest
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_testing.virtual_swarm import VirtualSwarm

ROBOTS = Scale.CROWDED + 2
STOP_S_MAX = 0.25
BROADCASTING_ROBOTS_MAX = 8
ROUNDS = 6


class LeaderFault(Enum):
    """What happens to the leader at the time of the requests."""

    NONE = auto()
    CRASH = auto()


class CrowdedStops:
    """The run of one seed."""

    def __init__(self, seed: int) -> None:
        self._random = Random(f'{seed}/crowded stops')
        self.swarm = VirtualSwarm(ROBOTS, seed, crowd=True, record=False)
        self.swarm.elect()
        self.swarm.run(4)
        self.swarm.record_frames()

    def run(self) -> None:
        """
        Run rounds with random origins and faults.

        :raises InvariantBroken: an invariant is violated.
        """
        random = self._random
        for _ in range(ROUNDS):
            followers = [robot for robot in self.swarm.robots if robot != self.swarm.leader]
            count = random.choice((1, 2, 3, 10, len(followers)))
            origins = random.sample(followers, count)
            if random.random() < 0.3:
                self.look(origins)
            self.stop(origins, random.choice(list(LeaderFault)))

    def look(self, origins: list[str]) -> None:
        """Ask some robots for the motions of all."""
        self._request(origins, stop=False, timeout_ns=SECOND)
        self.swarm.run(0.5)
        self._check_broadcasts()
        self.swarm.run(2)

    def stop(self, origins: list[str], fault: LeaderFault) -> None:
        """Request a stop at some robots, and release all stops afterwards."""
        swarm, world = self.swarm, self.swarm.world
        leader = swarm.leader
        self._isolate_one_robot({leader, *origins})
        if fault is LeaderFault.CRASH:
            world.crash(leader)
        self._request(origins, stop=True, timeout_ns=self._random.choice((0, SECOND)))
        swarm.run(STOP_S_MAX)
        if moving := [robot for robot in swarm.running if not self._is_stopped(robot)]:
            raise InvariantBroken('stops', f'the stop of {origins} is late at {moving}')
        self._check_broadcasts()
        world.network.heal()
        if fault is LeaderFault.CRASH:
            world.start(leader)
        swarm.run(3)
        self._release_all()

    def _isolate_one_robot(self, senders: set[str]) -> None:
        robots = self.swarm.robots
        near = senders.union(*(ring_neighbours(sender, robots) for sender in senders))
        if distant := [robot for robot in robots if robot not in near]:
            far = self._random.choice(distant)
            self.swarm.world.network.miss((robot, far) for robot in robots if robot not in senders)

    def _request(self, origins: list[str], *, stop: bool, timeout_ns: int) -> None:
        world = self.swarm.world
        self.swarm.frames.clear()
        spread_ns = self._random.choice((0, 5 * MILLISECOND))
        for robot in origins:
            request = partial(self.swarm.request, robot, StopRequest, stop, timeout_ns)
            world.at(world.now_ns + self._random.randint(0, spread_ns), request)

    def _is_stopped(self, robot: str) -> bool:
        notification = self.swarm.latest(robot, StopNotification)
        return notification is not None and bool(notification.stops)

    def _check_broadcasts(self) -> None:
        frames = self.swarm.frames
        senders = {sent.place for sent in frames if not direct_receiver(sent.frame.header)}
        if len(senders) > BROADCASTING_ROBOTS_MAX:
            raise InvariantBroken('stops', f'{len(senders)} robots broadcast at once')

    def _release_all(self) -> None:
        swarm = self.swarm
        for _ in range(ROBOTS):
            stopped = [robot for robot in swarm.robots if self._is_stopped(robot)]
            if not stopped:
                return
            if len(stopped) < ROBOTS:
                raise InvariantBroken('stops', f'after a release, a stop holds only at {stopped}')
            swarm.request(self._random.choice(stopped), ReleaseRequest, (), '', SECOND)
            swarm.run(2 * STOP_S_MAX)
        raise InvariantBroken('stops', 'the releases do not end the stops')
