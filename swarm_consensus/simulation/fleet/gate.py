"""The gate's floor limit and rules, between a simulated robot's Nav2 and its body."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.core.decide.answers.present_answers import REPEAT_PERIOD_NS, RepeatAnswers
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.routes.driving.driver import RouteDriver
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.stop.protocol.floor_limit import FloorLimit
from swarm_consensus.features.stop.protocol.rule_limit import RuleLimit
from swarm_consensus.features.stop.settings import VelocityGateSettings, decode_rules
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


class RuleGate:
    """
    Runs the production `RuleLimit` on the answers of a robot's runtime.

    :param put: passes a request to the runtime.
    :ivar rules: give its `answers` each `AnswersRepeated` of the runtime.
    :ivar hold: why a rule held the robot at the last command, or ''.
    """

    def __init__(self, settings: VelocityGateSettings, put: Callable[[Input], None]) -> None:
        rules = decode_rules(settings.rules)
        self.rules = RuleLimit(rules, settings.deceleration, settings.latency)
        self.hold = ''
        self._put = put
        self._asked_ns: int | None = None

    def limit(self, command: Velocity, pose: Pose, now_ns: int) -> Velocity:
        """Return the part of a command that reaches the base; call it at least every 0.5 s."""
        if self._asked_ns is None or now_ns - self._asked_ns >= REPEAT_PERIOD_NS:
            self._put(RepeatAnswers(has_new_subscriber=self._asked_ns is None))
            self._asked_ns = now_ns
        speed_mps, turn_radps = command
        self.rules.set_pose(pose, now_ns)
        share = self.rules.share((speed_mps, 0.0, turn_radps), now_ns)
        self.hold = self.rules.fault(now_ns)
        return REST if self.hold else (share * speed_mps, share * turn_radps)
