"""Tests, on virtual time, that a new object waits for no timer on its way to the other robots."""

from __future__ import annotations

from random import Random

import numpy as np
import pytest
from swarm_testing.object_team import Member
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.mapping.objects.map.publisher import (
    PAGE_BYTES,
    TRACK_BYTES,
    PublisherSettings,
)
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
)
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.runtime.pages import decode_page

NAMES = ('r1', 'r2', 'r3')
# The linger time and the simulated network together take at most 3 ms.
TRAVEL_S = 0.005


def detect(robot: Member, count: int, now_ns: int) -> list[Input]:
    """Show a robot the first `count` objects of a grid; return the inputs for its runtime."""
    detections = Detections(
        now_ns,
        np.array([(2.0 + each // 7, each % 7 - 3.0, 0.5) for each in range(count)]),
        np.tile(np.eye(3) * 0.03**2, (count, 1, 1)),
        [{'cup': 0.9}] * count,
        np.full((count, 3), 0.1),
    )
    assert robot.tracker.update(detections, now_ns) is None
    return robot.sharing.share(robot.tracker.tracks(now_ns, 0.8), now_ns, now_ns)


def size(robot: Member) -> int:
    """Return the number of objects in a robot's map."""
    return len(robot.map.objects() or ())


def confirmed(robot: Member) -> int:
    """Return the number of tracks that a robot has confirmed."""
    return len(robot.sharing.latest[0].numbers)


@pytest.mark.slow
@seeds(4, groups=2)
def test_confirmed_object_reaches_all_maps_within_network_delay(seed: int) -> None:
    """Neither the runtime's next wake-up nor the rate limit of a page delays a new object."""
    random, swarm = Random(seed), VirtualSwarm(3, seed, objects=True)
    robots = {name: Member(name, NAMES) for name in NAMES}
    swarm.elect()
    swarm.run(2.0)
    count = 1
    while count < 20:
        swarm.forget_outputs()
        swarm.run(random.uniform(0.05, 0.1))
        count += random.random() < 0.6
        for each in detect(robots['r1'], count, swarm.world.now_ns):
            swarm.world.put('r1', each)
        swarm.run(TRAVEL_S)
        for time_ns, name, output in swarm.told:
            if isinstance(output, ObjectPageNotification):
                assert robots[name].sharing.receive(output, time_ns)
        assert [size(each) for each in robots.values()] == [confirmed(robots['r1'])] * len(NAMES)
    assert confirmed(robots['r1']) > 15


@seeds(8, groups=2)
def test_budget_delayed_objects_are_sent_without_another_image(seed: int) -> None:
    """A copy of the unnamed track on the first page would hide its object."""
    random, budget = Random(seed), 2_000.0
    robot = Member('r1', NAMES, publisher=PublisherSettings(bytes_per_s=budget))
    now_ns, inputs = SECOND, []
    for count in range(1, random.randint(6, 30)):
        now_ns += 100 * MILLISECOND
        inputs += detect(robot, count, now_ns)
    for _ in range(3):
        now_ns += 500 * MILLISECOND
        inputs += robot.sharing.step(now_ns, now_ns / SECOND)
    assert size(robot) == confirmed(robot)
    updates = [each for each in inputs if isinstance(each, ObjectPagesUpdate)]
    pages = [decode_page(body) for update in updates for _, body in update.pages]
    cost = sum(PAGE_BYTES + TRACK_BYTES * len(page.tracks) for page in pages)
    assert cost <= budget * now_ns / SECOND


@pytest.mark.slow
def test_a_flood_of_new_objects_leaves_budget_for_the_pose() -> None:
    robot = Member('r1', NAMES, publisher=PublisherSettings(bytes_per_s=5_000.0))
    poses_ns = []
    for image in range(1, 121):
        robot.sharing.pose, now_ns = (image * 0.01, 0.0, 0.0, 0.0), image * 25 * MILLISECOND
        for each in detect(robot, image, now_ns):
            poses_ns += [now_ns for number, _ in each.pages if not number]
    assert np.diff([*poses_ns, now_ns]).max() <= PublisherSettings().pose_s * SECOND
