"""The simulated radio decides which frames arrive, and counts the others."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.loop.values.events import FramesOutOfReach
from swarm_consensus.core.ros.node.simulated_radio import SimulatedRadio
from swarm_consensus.msg import RadioLinks, RadioReach


class Node:
    """Minimal fake node that records its subscriptions and warnings."""

    def __init__(self) -> None:
        self.topics: dict[str, Callable[[Any], None]] = {}
        self.warnings: list[str] = []

    def create_subscription(self, kind: Any, topic: str, callback: Any, qos: Any) -> str:
        self.topics[topic] = callback
        return topic

    def destroy_subscription(self, topic: str) -> None:
        del self.topics[topic]

    def get_logger(self) -> Node:
        return self

    def warning(self, text: str) -> None:
        self.warnings.append(text)


def links(**hears: list[str]) -> RadioLinks:
    return RadioLinks(
        robots=[RadioReach(robot=robot, hears=others) for robot, others in hears.items()]
    )


def heard(radio: SimulatedRadio) -> set[str]:
    return {robot for robot in ('a', 'b', 'c', 'guest') if radio.reaches(robot)}


def test_radio_uses_latest_reachability_update() -> None:
    node = Node()
    radio = SimulatedRadio(cast(Any, node), '/links', 'a')
    assert heard(radio) == set()
    tell = node.topics['/links']
    tell(links(a=['b'], b=['a', 'c'], c=['b']))
    # Robots outside the simulation, and a robot with our own name, are always heard.
    assert heard(radio) == {'a', 'b', 'guest'}
    tell(links(a=[], b=['c'], c=['b']))
    assert heard(radio) == {'a', 'guest'}
    assert not node.warnings
    radio.destroy()
    assert not node.topics


def test_robot_unknown_to_simulation_receives_all_and_warns_once() -> None:
    node = Node()
    radio = SimulatedRadio(cast(Any, node), '/links', 'guest')
    for _ in range(2):
        node.topics['/links'](links(a=['b'], b=[]))
        assert heard(radio) == {'a', 'b', 'c', 'guest'}
    assert node.warnings == [
        'the simulated radio does not know robot guest: it receives all frames'
    ]


def test_out_of_range_frames_are_counted_as_dropped() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.run(2)
    swarm.world.put('r1', FramesOutOfReach(7))
    swarm.world.put('r1', FramesOutOfReach(5))
    swarm.run(2)
    frames = swarm.status('r1').status.frames
    assert frames.out_of_reach == 12
    assert frames.received == frames.accepted + frames.dropped
