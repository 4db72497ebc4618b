"""The gate's limit to the held floor, between a simulated robot's Nav2 and its body."""

from __future__ import annotations

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.features.fleet.routes.driving.driver import RouteDriver
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.stop.protocol.floor_limit import FloorLimit
from swarm_consensus.features.stop.settings import VelocityGateSettings
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.nav2.course import Velocity
from swarm_consensus.simulation.nav2.model import REST


class FloorGate:
    """
    Runs the production `FloorLimit` on what velocity_gate would receive, and closes during a stop.

    :ivar commands: the number of commands that asked for motion.
    :ivar reduced: how many of them the limit has reduced.
    """

    def __init__(self, body: KinematicBody, settings: VelocityGateSettings) -> None:
        self.commands = 0
        self.reduced = 0
        self._body = body
        self._limit = FloorLimit(settings.deceleration, settings.latency)

    def limit(self, command: Velocity, driver: RouteDriver, now_ns: int) -> Velocity:
        """Return the part of a command that reaches the base."""
        body = self._body
        limit = self._limit
        held = driver.held
        now_ms = now_ns * MS_PER_S // SECOND
        limit.set_floor(held.floor, held.leeway, now_ms, manual=held.phase is RoutePhase.MANUAL)
        x_m, y_m, yaw = body.estimate
        pose = driver.corrected((x_m, y_m), body.localization.deviation_m)
        limit.set_pose(*pose.position, yaw, now_ms, uncertainty_m=pose.uncertainty_m)
        speed_mps, turn_radps = body.velocity
        limit.set_velocity((speed_mps, 0.0, turn_radps), now_ms)
        speed_mps, turn_radps = command
        speed_mps, _, turn_radps = limit.apply((speed_mps, 0.0, turn_radps), now_ms)
        passed = REST if held.stopped else (speed_mps, turn_radps)
        if command != REST:
            self.commands += 1
        if passed != command:
            self.reduced += 1
        return passed
