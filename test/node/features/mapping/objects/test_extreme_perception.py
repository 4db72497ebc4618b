"""
Fuzz perception with extreme values: places, tracks, map, localization and memories.

The parts of two robots run in this process on a simulated clock, and their callbacks are called
directly. Only one input is mutated in each run, so that all the others stay usable.
"""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import Future
from copy import deepcopy
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any

from builtin_interfaces.msg import Time
from geometry_msgs.msg import PoseWithCovarianceStamped
import msgspec
from nav_msgs.msg import Odometry
import numpy as np
import pytest
from rclpy.callback_groups import ReentrantCallbackGroup
from rclpy.parameter import Parameter
from rclpy.serialization import serialize_message
from rosgraph_msgs.msg import Clock
from swarm_testing import sensor_scene as sensors
from swarm_testing.extreme_values import Mutator
from swarm_testing.node_probe import NodeProbe
from swarm_testing.seeds import seeds
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.node.node_part import PartContext
from swarm_consensus.core.settings.consensus_parameters import CONSENSUS_PARAMETERS
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
)
from swarm_consensus.features.mapping.objects.node import part as object_part
from swarm_consensus.features.mapping.objects.node import thumbnails as object_pictures
from swarm_consensus.features.mapping.objects.node.part import ObjectPart
from swarm_consensus.features.mapping.objects.runtime.pages import WIDE_PAGE_KIND
from swarm_consensus.inference.node.place_topics import PlaceTopics
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.msg import ObjectMap

ROBOTS = ('robot_1', 'robot_2')
DEFAULTS = {each.name: each.default for each in (*INFERENCE_PARAMETERS, *CONSENSUS_PARAMETERS)}
STEP_NS, VALID_STEPS, STEPS, FULL_EVERY = 250_000_000, 10, 60, 5
PAGES = 'pages'
INTEGERS = (0, 1, 238, 1_600_000, 2**31 - 1, 10**12, 2**53, 2**63 - 1)


class Robot(ManagedNode):
    """A robot's map and detector places, with a list in place of the runtime."""

    executor = SimpleNamespace(create_task=lambda work: work(), wake=lambda: None)

    def __init__(self, probe: NodeProbe, name: str, folder: Path, **values: Any) -> None:
        super().__init__(
            'host',
            namespace=f'/{name}',
            context=probe.context,
            parameter_overrides=[Parameter('use_sim_time', value=True)],
            start_parameter_services=False,
        )
        self.name, self.inputs, self.memories, self.pages = name, [], [], {}
        self.mode: dict[str, Any] = {}
        self._folder, self._values = folder / name, DEFAULTS | values
        self._folder.mkdir()

    def configure(self) -> None:
        requests: Any = SimpleNamespace(ask=None, call_in_order=lambda *_: None)
        config: Any = SimpleNamespace(robot=self.name, robots=ROBOTS, policies=())
        config.of = lambda settings: settings()
        self.part: Any = ObjectPart(
            PartContext(
                self, config, self._values, requests, requests, ReentrantCallbackGroup(),
                pytest.fail, remember=[self.memories.append],
            )
        )  # fmt: skip
        values = self._values | {'topic': 'camera/image_raw'} | self.mode
        self.places = PlaceTopics(self, self.name, values) if self.mode else None

    def activate(self) -> None:
        (self._folder / 'objects.json').unlink(missing_ok=True)
        self.part.begin(SimpleNamespace(put=self.inputs.append))
        self.part.runtime_arguments(self._folder, 1)

    def deactivate(self) -> None:
        self.part.end()

    def release(self) -> None:
        self.part.destroy()
        if self.places is not None:
            self.places.destroy()
            self.places = None


class AtOnce:
    """Synchronous replacement for a thread pool, so that a seed is reproducible."""

    def __init__(self, *_: object) -> None:
        self.shutdown = lambda **_: None

    def submit(self, work: Any, *arguments: Any) -> Future:
        future: Future = Future()
        future.set_result(work(*arguments))
        return future


def scene(now: Time) -> dict[str, Any]:
    camera = sensors.camera('robot_1', now)
    del camera['camera/image_raw/compressed']
    return {
        '/clock': Clock(clock=now),
        '/tf_static': sensors.mounts('robot_1'),
        '/tf': sensors.motion('robot_1', now, localized=True),
        '/robot_2/tf': sensors.motion('robot_2', now, localized=False),
        **{f'/robot_1/{topic}': message for topic, message in camera.items()},
        '/robot_1/scan': sensors.scan('robot_1', now),
        '/robot_1/amcl_pose': sensors.pose(PoseWithCovarianceStamped, 'map', now),
        '/robot_2/amcl_pose': sensors.pose(Odometry, 'robot_2/odom', now),
        **{f'/{robot}/detections_3d': sensors.landmarks(robot, now) for robot in ROBOTS},
    }


def leaves(items: list[Any]) -> Iterator[tuple[list[Any], int]]:
    for place, item in enumerate(items):
        yield from leaves(item) if isinstance(item, list) and item else [(items, place)]


def mutated_page(body: bytes, random: Random) -> bytes:
    """Return a page with extreme numbers that often still fit the wire format."""
    _, page = msgspec.msgpack.decode(body)
    for items, place in random.choices(list(leaves(page)), k=random.choice((0, 1, 1, 2))):
        number = random.choice(INTEGERS) * random.choice((1, 1, 1, -1))
        # An empty array is a velocity or a list of denials.
        filled = random.choice(([number] * 4, [[1, number, 9]]))
        items[place] = filled if items[place] == [] else number
    print(page)
    return msgspec.msgpack.encode([WIDE_PAGE_KIND, page])


@pytest.fixture
def team(ros_environment, tmp_path, monkeypatch) -> Iterator[SimpleNamespace]:
    it = SimpleNamespace(now_ns=0, stamp=Time())
    it.scene = scene(it.stamp)
    for module in (object_part, object_pictures):
        clock = SimpleNamespace(monotonic=lambda: it.now_ns / 1e9, time_ns=lambda: it.now_ns)
        monkeypatch.setattr(module, 'time', clock)
    monkeypatch.setattr(object_part, 'ThreadPoolExecutor', AtOnce)
    with NodeProbe('/') as it.probe:
        # Nodes subscribe only to published sensors, and serialize only subscribed outputs.
        for topic, message in it.scene.items():
            it.probe.publisher(type(message), topic)
        for robot in ROBOTS:
            for kind, topic in (
                (Detection3DArray, 'tracks'), (Detection3DArray, 'objects'),
                (ObjectMap, 'object_map'), (PoseWithCovarianceStamped, 'localization_pose'),
            ):  # fmt: skip
                it.probe.node.create_subscription(kind, f'/{robot}/{topic}', len, 1, raw=True)
        camera = {'tracks_camera_info': ['camera/camera_info'], 'memory_camera': 'camera/image_raw'}
        it.robots = [
            Robot(it.probe, 'robot_1', tmp_path, objects=True, **camera),
            Robot(it.probe, 'robot_2', tmp_path, map_from_objects=True),
        ]
        yield it
        for robot in it.robots:
            robot.end()
            robot.destroy_node()


def publish(team: SimpleNamespace, topic: str, message: Any, data: bytes) -> None:
    for robot in team.robots:
        for each in robot.subscriptions:
            if each.topic_name == topic:
                each.callback(data if each.raw else message)


def play(team: SimpleNamespace, topic: str = '', mutation: int | None = None) -> None:
    """
    Advance the simulation by one step.

    :param topic: topic to mutate, or '' for none. Most other topics then pause, to save time.
    """
    team.now_ns += STEP_NS
    # All messages of the scene share this stamp.
    team.stamp.sec, team.stamp.nanosec = divmod(team.now_ns, 10**9)
    is_full = not topic or team.now_ns % (FULL_EVERY * STEP_NS) == 0
    for name, valid in team.scene.items():
        if name == topic and mutation is not None:
            mutator, message = Mutator(mutation, sensors.WORDS), deepcopy(valid)
            data = mutator.mutate(message)
            print(name, *mutator.changes)
            publish(team, name, message, data)
        elif is_full or name == topic or not name.endswith('detections_3d'):
            publish(team, name, valid, serialize_message(valid))
    first = team.robots[0]
    if is_full or not topic.endswith((PAGES, 'detections_3d')):
        found = np.array([sensors.BOX]), np.array([0.9]), np.array([0]), ['barrel']
        first.places.locate(team.stamp, 'robot_1/camera', *found)
        (each,) = (each for each in first.subscriptions if each.msg_type is Detection3DArray)
        while taken := each.handle.take_message(each.msg_type, True):
            each.callback(taken[0])
    for robot, other in (team.robots, team.robots[::-1]):
        if is_full or topic == PAGES or topic.startswith(f'/{robot.name}/detections'):
            for timer in tuple(robot.timers):
                timer.callback()
        updates = [each for each in robot.inputs if isinstance(each, ObjectPagesUpdate)]
        robot.inputs.clear()
        pages = dict(page for each in updates for page in each.pages)
        robot.pages.update(pages)
        if topic == PAGES and mutation is not None:
            random = Random(mutation)
            pages = {number: mutated_page(body, random) for number, body in robot.pages.items()}
        # Use a new boot each time: a mutated frame number would make all later pages obsolete.
        boot = team.now_ns if topic == PAGES else 1
        for number, body in pages.items():
            other.part.deliver(ObjectPageNotification(robot.name, boot, number, body))


@pytest.mark.soak
@seeds(28, groups=2)
def test_extreme_perception_values_raise_no_exception(team, seed):
    random, team.now_ns = Random(seed), 1_000 * 10**9
    topics = [PAGES, *team.scene]
    topic = topics[seed % len(topics)]
    readers = [each for each in sensors.PLACES if topic == f'/robot_1/{each.get("places_topic")}']
    team.robots[0].mode = random.choice(readers or sensors.PLACES)
    for robot in team.robots:
        robot.pages.clear()
        robot.memories.clear()
        robot.start()
    try:
        for _ in range(VALID_STEPS):
            play(team)
        assert team.robots[0].memories and all(robot.pages for robot in team.robots)
        mutations: list[int | None] = []
        while len(mutations) < STEPS:
            mutations += [random.getrandbits(60)] * random.choice((1, 1, 1, 2, 6))
            mutations += [None] * random.choice((0, 0, 1))
        for mutation in mutations:
            play(team, topic, mutation)
    finally:
        for robot in team.robots:
            robot.trigger_deactivate()
            robot.trigger_cleanup()
