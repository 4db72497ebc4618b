"""Runtime inputs and outputs of the fleet stop."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.stop.protocol.gate import GateOrder
from swarm_consensus.features.stop.protocol.messages import PERSON, Motion, RobotMotion, Stop
from swarm_consensus.features.stop.protocol.releases import ReleaseOutcome


@value
class StopRequest(FeatureInput):
    """
    Local request to stop all robots or to query their motion state.

    :param stop: whether to stop the robots.
    :param timeout_ns: how long to wait for all robots to be at rest; 0 responds immediately.
    :param request_id: idempotency key, so that a retry does not stop again; '' disables it.
    :param owner: the caller.
    """

    key: int
    stop: bool
    timeout_ns: int
    request_id: str = ''
    owner: str = PERSON


@value
class StopResponse(FeatureOutput):
    """
    Response to every StopRequest: the motion states reported within the last second.

    :param stops: active stops known to this robot.
    :param own: those of them that are the caller's.
    """

    key: int
    stops: tuple[Stop, ...]
    robots: tuple[RobotMotion, ...]
    own: tuple[Stop, ...] = ()

    @property
    def others(self) -> tuple[Stop, ...]:
        """Return the active stops of other callers."""
        return tuple(stop for stop in self.stops if stop not in self.own)

    @property
    def all_at_rest(self) -> bool:
        """Return whether every robot has reported being at rest."""
        return all(each.motion is Motion.AT_REST for each in self.robots)


@value
class ReleaseRequest(FeatureInput):
    """
    Local request to release stops.

    :param operation: stops to release; () releases those of `owner` that this robot knows.
    :param alone: whether to release only this robot, while it cannot reach a majority.
    :param owner: the caller, whose stops alone may be released; None for the stops of all.
    """

    key: int
    operation: tuple[Stop, ...]
    request_id: str
    timeout_ns: int
    alone: bool = False
    owner: str | None = None


@value
class ReleaseResponse(FeatureOutput):
    """Response to a ReleaseRequest; always sent."""

    key: int
    status: Status
    reason: str
    outcome: ReleaseOutcome | None = None


@value
class GateUpdate(FeatureInput):
    """
    Report from this robot's velocity gate, sent several times per second.

    :param incarnation: incarnation in the order that the gate is obeying.
    :param hold: hold number in that order.
    :param silence_ns: how long the robot may move without a majority; 0 for no limit.
    :param fault: why the gate itself holds the robot; '' if it does not; None if not reported.
    """

    incarnation: int
    hold: int
    motion: Motion
    silence_ns: int
    fault: str | None = None


@value
class ButtonUpdate(FeatureInput):
    """Reports whether the first message of a periodic stop button is still pending."""

    awaited: bool


@value
class StopNotification(FeatureOutput):
    """
    Reports whether this robot may move; sent after each change and each GateUpdate.

    :param stops: stops active on this robot.
    :param reason: why the robot may not move; '' if it may.
    """

    order: GateOrder
    stops: tuple[Stop, ...]
    reason: str
    motion: Motion
