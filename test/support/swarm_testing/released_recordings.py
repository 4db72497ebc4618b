"""
Records three robots in virtual time; run it with the sources of any release since 0.3.0.

Its arguments are a directory, a seed and scenes. Each scene gets a subdirectory. A scene is the
level of a subject that two cameras follow, or `blind` for a swarm without beliefs.
"""

from __future__ import annotations

import math
from pathlib import Path
import sys
from typing import Any

from swarm_consensus.core.node.consensus_settings import robot_from
from swarm_consensus.core.node.recording import settings_of
from swarm_consensus.core.recording.recorder import RecordedRuntime
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.storage.recovery import Opened
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.runtime.subject_events import BeliefSeen, ProposeRequest
from swarm_consensus.simulation import world as world_module
from swarm_consensus.simulation.network import Faults

ROBOTS = ['r1', 'r2', 'r3']
# The releases define these in different modules.
RobotRuntime = world_module.RobotRuntime
SECOND = 10**9
STEP_NS = SECOND // 10


def parameters(robot: str, scene: str) -> dict[str, Any]:
    """Return the parameters of a robot's node."""
    subject = {
        'subjects': ['sign'],
        'subject.sign.labels': ['go', 'stop'],
        'subject.sign.level': 'committed' if scene == 'blind' else scene,
        'subject.sign.revise': 'on_change',
    }
    identity = {'swarm': 'zoo', 'robot': robot, 'robots': ROBOTS}
    return with_defaults({**identity, **subject, 'name_probe': 0.0})


def recorded_world(folder: Path, seed: int, scene: str) -> world_module.World:
    """Return a lossy world whose robots are recorded."""

    def recorded_runtime(config, *, clock, transport, storage, random, **given):
        def make(clock, transport, storage, random):
            ports = {'clock': clock, 'transport': transport, 'storage': storage}
            return RobotRuntime(config, random=random, **ports, **given)

        return RecordedRuntime(
            folder / f'{config.robot}.mcap',
            robot=config.robot,
            settings=settings_of(parameters(config.robot, scene)),
            opened=Opened(
                storage, given['incarnation'], given['restored'], '', before=given['before']
            ),
            clock=clock,
            transport=transport,
            make=make,
            seed=random.getrandbits(64),
        )

    world_module.RobotRuntime = recorded_runtime
    configs = [robot_from(parameters(robot, scene))[0] for robot in ROBOTS]
    return world_module.World(seed, configs, Faults(loss=0.05))


def record(folder: Path, seed: int, scene: str) -> None:
    """Record a sign that changes once. The model of r2 is slow, and r3 has no camera."""
    world = recorded_world(folder, seed, scene)
    world.run(3 * SECOND)
    for step in range(40):
        go = 0.95 if step < 15 else 0.05
        belief = (math.log(go), math.log(1 - go))
        if scene != 'blind':
            world.put('r1', BeliefSeen('sign', 0, belief, 0))
            if step % 3 == 0:
                world.put('r2', BeliefSeen('sign', 0, belief, 3 * STEP_NS))
        if step == 30:
            world.put('r1', KeyValueRequest(1, Put('key', b'value'), '', SECOND))
            world.put('r2', ProposeRequest(2, 'target', 'dock', b'', -1, '', SECOND))
        world.run(world.now_ns + STEP_NS)
    if scene == 'blind':
        # Releases before 0.5.0 count the frames of an outage as lost, and so must their replay.
        world.network.split([ROBOTS[:1], ROBOTS[1:]])
        world.run(world.now_ns + 6 * SECOND)
        world.network.heal()
        world.run(world.now_ns + 3 * SECOND)
    for robot in ROBOTS:
        world.leave(robot)


if __name__ == '__main__':
    for name in sys.argv[3:]:
        record(Path(sys.argv[1]) / name, int(sys.argv[2]), name)
