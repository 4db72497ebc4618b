"""Runs the search: adds the tasks, kills the leader half-way, and prints the result."""

from __future__ import annotations

import argparse
import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack
from functools import partial
import os
from pathlib import Path
import signal
import sys
import threading
import time

import rclpy
from rclpy.executors import Executor
from rclpy.node import Node
from rclpy.parameter import Parameter
from rclpy.qos import QoSProfile
from rclpy.signals import SignalHandlerOptions
from rich.console import Console
from sensor_msgs.msg import CameraInfo, Image
from vision_msgs.msg import Detection3DArray

from swarm_consensus.client import AsyncioSwarmClient, MapObject, SwarmClient, TaskStatus
from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.executor import spin
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.core.storage.folder import holder_of, robot_folder
from swarm_consensus.examples.demo.gazebo_search import scoring
from swarm_consensus.examples.demo.gazebo_search.animation import Animation
from swarm_consensus.examples.demo.gazebo_search.plan import STORAGE
from swarm_consensus.examples.demo.object_tour import DISCOVERY_S, LOOK_S, Tour, described
from swarm_consensus.examples.demo.search.report import score_table
from swarm_consensus.features.objects.node.convert import look_from_serialized
from swarm_consensus.features.objects.node.part import DETECTIONS, settings_from
from swarm_consensus.features.objects.perception.tracker import Tracks
from swarm_consensus.features.objects.perception.tracking import Tracking
from swarm_consensus.features.objects.settings import ObjectSettings
from swarm_consensus.inference.node.camera_topic import camera_taker
from swarm_consensus.inference.places.camera import Camera
from swarm_consensus.simulation.gazebo.arena_sdf import OVERVIEW_TOPIC
from swarm_consensus.simulation.node.settings import ARENA_FILE, read_arena

CENTRE = ''

# After the last task, the maps get this much simulated time to converge.
SETTLE_S = 15.0


class Baselines:
    """
    Baselines for comparison with the swarm's map.

    :param node: node that uses simulated time.
    :param values: the robots' `consensus` settings, so that all trackers are configured
        identically.
    :ivar tracks: the latest tracks of each robot, and of CENTRE.
    """

    def __init__(self, node: Node, robots: Iterable[str], values: Mapping[str, object]) -> None:
        self._node = node
        self.tracks: dict[str, Tracks] = {}
        defaults = {each.name: each.default for each in ObjectSettings.parameters()}
        settings = settings_from({**defaults, **values})
        centre = Tracking(settings)
        self._trackers = {CENTRE: centre}
        feed_transforms(centre.transforms, self._subscribe, centre.problems, lambda _: self._step())
        on_camera = partial(camera_taker(self._on_camera, centre.problems), CameraInfo)
        for robot in robots:
            self._trackers[robot] = Tracking(settings)
            self._trackers[robot].transforms = centre.transforms
            on_detections = partial(self._on_detections, robot)
            self._subscribe(Detection3DArray, f'/{robot}/detections_3d', on_detections, DETECTIONS)
            self._subscribe(CameraInfo, f'/{robot}/camera/camera_info', on_camera, DETECTIONS)

    def _subscribe(
        self, kind: type, topic: str, callback: Callable[[bytes], None], qos: QoSProfile
    ) -> None:
        self._node.create_subscription(kind, topic, callback, qos, raw=True)

    def _on_camera(self, frame: str, camera: Camera) -> None:
        for tracker in self._trackers.values():
            tracker.know_camera(frame, *camera.angles)

    def _on_detections(self, robot: str, data: bytes) -> None:
        look = look_from_serialized(data)
        for name in (robot, CENTRE):
            self._trackers[name].add(look, self._node.get_clock().now().nanoseconds)

    def _step(self) -> None:
        now_ns = self._node.get_clock().now().nanoseconds
        for name, tracker in self._trackers.items():
            if known := tracker.step(now_ns):
                self.tracks[name] = known.tracks


class Referee:
    """
    Supervisor of one search run.

    :param node: node that uses simulated time, spun by another thread.
    :param directory: where `plan.prepare_search` wrote its files.
    """

    def __init__(self, node: Node, swarm: Swarm, directory: Path) -> None:
        self._node, self._swarm, self._directory = node, swarm.name, directory
        self._arena = read_arena(directory / ARENA_FILE)
        self._robots = list(self._arena.starts)
        self._observer = Baselines(node, self._robots, swarm.robots[0].consensus)
        self._tour = Tour(self._arena, '')
        self._killed = ''
        self.animation = Animation()
        node.create_subscription(Image, OVERVIEW_TOPIC, self._on_overview, 2)

    @property
    def _now_s(self) -> float:
        return float(self._node.get_clock().now().nanoseconds / 1e9)

    @property
    def _done(self) -> int:
        return sum(each.status is TaskStatus.DONE for each in self._tour.tasks.values())

    async def run(self, limit_s: float) -> bool:
        """Run the search; return whether all tasks finished without failure and maps agree."""
        began_s, complete = time.monotonic(), False
        async with SwarmClient.connect(self._robots, timeout=DISCOVERY_S) as swarm:
            while not complete and self._now_s < limit_s:
                await asyncio.sleep(LOOK_S)
                complete = await self._tour.step(swarm)
                expected = len(self._tour.places) + len(self._arena.things)
                if not self._killed and 2 * self._done >= expected:
                    await self._kill_leader(swarm)
        objects, agreeing = await self._settled_map()
        self._print_map(objects)
        tasks = self._tour.tasks.values()
        counts = Counter(r for each in tasks if each.status is TaskStatus.DONE for r in each.robots)
        shares = ', '.join(f'{robot} {counts[robot]}' for robot in self._robots)
        print(f'{self._done} of {len(tasks)} tasks done: {shares}')
        cancelled = sum(each.status is TaskStatus.CANCELLED for each in tasks)
        if cancelled:
            print(f'{cancelled} cancelled, because the object was removed from the map')
        print(f'{agreeing} of {len(self._robots)} robots have the same map')
        print(f'{self._now_s:.0f} s of search in {time.monotonic() - began_s:.0f} s')
        if not complete:
            print(f'the search did not finish within {limit_s:g} s')
        return complete and self._done + cancelled == len(tasks) and agreeing == len(self._robots)

    async def _kill_leader(self, swarm: AsyncioSwarmClient) -> None:
        leader = (await swarm.status()).leader
        # The lock file in this run's own storage contains the process ID.
        storage = self._directory / STORAGE
        if leader and (process := holder_of(robot_folder(storage, self._swarm, leader))):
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
                await asyncio.sleep(LOOK_S)

    def _print_map(self, objects: Sequence[MapObject]) -> None:
        things, tracks = self._arena.things, self._observer.tracks
        found = scoring.matches([each.position for each in objects], things)
        for row, each in enumerate(objects):
            truth = 'false'
            if thing := found.get(row):
                truth = f'{100 * scoring.error_m(each.position, thing):.0f} cm from a {thing.label}'
            print(f'{described(each)}: {truth}')
        table = score_table(
            f'{len(things)} objects, found within {100 * scoring.FOUND_M:.0f} cm',
            scoring.map_score(objects, things),
            scoring.tracks_score(tracks.get(CENTRE), things),
            [scoring.tracks_score(tracks.get(robot), things) for robot in self._robots],
        )
        Console().print(table)
        print(f'false objects: {len(objects) - len(found)}')

    def _on_overview(self, image: Image) -> None:
        if self._tour.tasks:
            caption = f'{self._now_s:.0f} s    {self._done} of {len(self._tour.tasks)} tasks done'
            killed = f'    leader {self._killed} was killed' if self._killed else ''
            self.animation.add(image, self._tour.objects, caption + killed)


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
    parser.add_argument('file')
    parser.add_argument('directory', type=Path)
    parser.add_argument('seconds', type=float)
    parser.add_argument('animation', type=Path, nargs='?')
    options = parser.parse_args(arguments)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    rclpy.init(args=[], signal_handler_options=SignalHandlerOptions.NO)
    node = Node('search_referee', parameter_overrides=[Parameter('use_sim_time', value=True)])
    referee = Referee(node, load_swarm(options.file), options.directory)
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
