"""Simulated velocity gates for the robots of a virtual swarm."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.stop.messages import GateUpdate, StopNotification
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_testing.virtual_swarm import VirtualSwarm


def run_gates(
    swarm: VirtualSwarm, seconds: float, gates: Callable[[str], bool] = lambda robot: True
) -> None:
    """Run the swarm with gates that report rest as soon as they are told to hold."""
    for _ in range(int(seconds * 10)):
        for robot in filter(gates, swarm.robots):
            told = swarm.latest(robot, StopNotification)
            if swarm.world.up(robot):
                order = told.order if told else None
                hold = (order.incarnation, order.hold) if order else (0, 0)
                at_rest = order is None or order.held
                motion = Motion.AT_REST if at_rest else Motion.STOPPING
                swarm.world.put(robot, GateUpdate(*hold, motion, SECOND))
        swarm.run(0.1)
