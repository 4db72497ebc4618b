"""Starts the search, kills the leader half-way, and prints the result."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Sequence
from contextlib import AsyncExitStack
import os
from pathlib import Path
import signal
import sys
import threading
import time

import msgspec
import rclpy
from rclpy.executors import Executor
from rclpy.node import Node
from rclpy.parameter import Parameter
from rclpy.signals import SignalHandlerOptions
from rich.console import Console
from sensor_msgs.msg import Image

from swarm_consensus.client import AsyncioSwarmClient, MapObject, SwarmClient
from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.executor import spin
from swarm_consensus.core.storage.folder import holder_of, robot_folder, simulation_folder
from swarm_consensus.examples.demo.gazebo_search import scoring
from swarm_consensus.examples.demo.gazebo_search.animation import Animation
from swarm_consensus.examples.demo.gazebo_search.plan import RESULT_FILE, STORAGE
from swarm_consensus.examples.demo.object_tour import DISCOVERY_S, POLL_S, SearchProgress, described
from swarm_consensus.examples.demo.search.mission import SECOND_LOOK
from swarm_consensus.examples.demo.search.report import second_looks
from swarm_consensus.simulation.gazebo.arena_sdf import OVERVIEW_TOPIC
from swarm_consensus.simulation.node.settings import ARENA_FILE, read_arena

# After the search, the maps get this much simulated time to converge.
SETTLE_S = 15.0
START_S = 120.0


class Referee:
    """
    Supervisor of one search run.

    :param node: node that uses simulated time, spun by another thread.
    :param directory: where `plan.prepare_search` wrote its files.
    :param earlier: a run to compare with; this one gets the same time, and need not finish.
    """

    def __init__(
        self, node: Node, swarm: str, directory: Path, earlier: scoring.RunScore | None
    ) -> None:
        self._node = node
        self._swarm = swarm
        self._directory = directory
        self._arena = read_arena(directory / ARENA_FILE)
        self._robots = list(self._arena.starts)
        self._earlier = earlier
        self._progress = SearchProgress()
        self._objects: Sequence[MapObject] = ()
        self._began_s = 0.0
        self._killed = ''
        self.animation = Animation()
        node.create_subscription(Image, OVERVIEW_TOPIC, self._on_overview, 2)

    @property
    def _now_s(self) -> float:
        return float(self._node.get_clock().now().nanoseconds / 1e9) - self._began_s

    async def run(self, limit_s: float) -> bool:
        """Run the search; return whether it finished and the maps agree."""
        real_s = time.monotonic()
        complete = False
        progress = self._progress
        if self._earlier:
            limit_s = self._earlier.seconds
            print(f'now {self._robots[0]} searches the same world alone, for {limit_s:.0f} s')
        async with SwarmClient.connect(self._robots, timeout=DISCOVERY_S) as swarm:
            while not complete and self._now_s < (limit_s if self._began_s else START_S):
                await asyncio.sleep(POLL_S)
                complete = await progress.step(swarm)
                if (found := await swarm.objects()).status.answered:
                    self._objects = found.objects
                # The time counts from the first look, so that the start of the nodes does not.
                if not self._began_s and progress.search and progress.search.robots:
                    self._began_s = self._now_s
                if not (self._killed or self._earlier) and progress.share >= 0.5:
                    await self._kill_leader(swarm)
            looks = await swarm.tasks.list(prefix=SECOND_LOOK, ended=True, timeout=DISCOVERY_S)
        if looks:
            print(second_looks(progress.questions, len(looks.tasks)))
        if not self._began_s:
            print(f'no robot began to search within {START_S:g} s')
            return False
        if self._earlier:
            self._report(self._objects, self._earlier)
            return True
        objects, agreeing = await self._settled_map()
        self._report(objects)
        print(f'{agreeing} of {len(self._robots)} robots have the same map')
        print(f'{self._now_s:.0f} s of search in {time.monotonic() - real_s:.0f} s')
        if not complete:
            print(f'the search did not finish within {limit_s:g} s')
        return complete and agreeing == len(self._robots)

    async def _kill_leader(self, swarm: AsyncioSwarmClient) -> None:
        leader = (await swarm.status()).leader
        if not leader:
            return
        # The lock file in this run's own storage contains the process ID.
        folder = robot_folder(self._directory / STORAGE, self._swarm, leader)
        if process := holder_of(simulation_folder(folder)):
            print(f'half-way: killing the consensus_node of the leader, {leader}')
            os.kill(process, signal.SIGKILL)
            self._killed = leader

    async def _settled_map(self) -> tuple[Sequence[MapObject], int]:
        """Return the most complete map and the number of robots that have it."""
        async with AsyncExitStack() as stack:
            clients = [
                await stack.enter_async_context(SwarmClient.connect(robot, timeout=DISCOVERY_S))
                for robot in self._robots
            ]
            deadline_s = self._now_s + SETTLE_S
            while True:
                answers = [await client.objects() for client in clients]
                maps = [each.objects for each in answers if each.status.answered]
                fullest = max(maps, key=len, default=())
                agreeing = sum(scoring.is_same_map(each, fullest) for each in maps)
                settled = agreeing == len(clients) and all(map(scoring.is_committed, fullest))
                if settled or self._now_s >= deadline_s:
                    return fullest, agreeing
                await asyncio.sleep(POLL_S)

    def _report(self, objects: Sequence[MapObject], *earlier: scoring.RunScore) -> None:
        things = self._arena.things
        found = scoring.matches([each.position for each in objects], things)
        for row, each in enumerate(objects):
            truth = 'false'
            if thing := found.get(row):
                truth = f'{100 * scoring.error_m(each.position, thing):.0f} cm from a {thing.label}'
            print(f'{described(each)}: {truth}')
        counts = scoring.map_score(objects, things)
        score = scoring.RunScore(len(self._robots), self._now_s, self._progress.share, *counts)
        (self._directory / RESULT_FILE).write_bytes(msgspec.json.encode(score))
        Console().print(scoring.table(len(things), (*earlier, score)))

    def _on_overview(self, image: Image) -> None:
        if self._began_s:
            caption = f'{self._now_s:.0f} s    {self._progress.percent}% of the floor seen'
            killed = f'    leader {self._killed} was killed' if self._killed else ''
            self.animation.add(image, self._objects, caption + killed)


async def _run(referee: Referee, executor: Executor, limit_s: float) -> bool:
    stop = threading.Event()
    async with asyncio.TaskGroup() as group:
        group.create_task(asyncio.to_thread(spin, executor, stop))
        try:
            return await referee.run(limit_s)
        finally:
            stop.set()


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the program; returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('swarm')
    parser.add_argument('directory', type=Path)
    parser.add_argument('seconds', type=float)
    parser.add_argument('animation', type=Path, nargs='?')
    parser.add_argument('--compare', type=Path)
    options = parser.parse_args(arguments)
    file = options.compare
    earlier = msgspec.json.decode(file.read_bytes(), type=scoring.RunScore) if file else None
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    rclpy.init(args=[], signal_handler_options=SignalHandlerOptions.NO)
    node = Node('search_referee', parameter_overrides=[Parameter('use_sim_time', value=True)])
    referee = Referee(node, options.swarm, options.directory, earlier)
    executor = make_executor()
    executor.add_node(node)
    try:
        succeeded = asyncio.run(_run(referee, executor, options.seconds))
    except KeyboardInterrupt:
        return 130
    finally:
        executor.shutdown()
        node.destroy_node()
        rclpy.try_shutdown()
    if options.animation:
        referee.animation.save(options.animation)
        print(f'animation: {options.animation}')
    return 0 if succeeded else 1


if __name__ == '__main__':
    sys.exit(main())
