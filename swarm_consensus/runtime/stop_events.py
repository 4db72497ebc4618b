"""What goes into the runtime and comes out of it about stops of all robots."""

from __future__ import annotations

from swarm_consensus.decision.stop_releases import ReleaseOutcome
from swarm_consensus.decision.types import Status
from swarm_consensus.protocols.stop import GateOrder, Motion, Stop
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.feature_values import FeatureInput, FeatureOutput


@value
class StopRequest(FeatureInput):
    """
    Somebody at this robot stops all robots, or asks how they stand.

    :param stop: whether to stop them.
    :param timeout_ns: how long to wait until all are at rest; 0: answer what is known now.
    :param request_id: a request that comes again with the same one does not stop again; '': none.
    """

    key: int
    stop: bool
    timeout_ns: int
    request_id: str = ''


@value
class RobotMotion:
    """
    How a robot of the swarm moves.

    :param motion: None: it was not heard.
    :param reason: why it is not at rest, or not known to be, in words. It begins with `held` if
        something other than a stop holds the robot.
    """

    robot: str
    motion: Motion | None
    reason: str = ''


@value
class StopResponse(FeatureOutput):
    """
    How all robots move, as they said within the last second; always follows a StopRequest.

    :param stops: that hold as far as this robot knows.
    """

    key: int
    stops: tuple[Stop, ...]
    robots: tuple[RobotMotion, ...]

    @property
    def all_at_rest(self) -> bool:
        """Return whether each robot has said that it is."""
        return all(each.motion is Motion.AT_REST for each in self.robots)


@value
class ReleaseRequest(FeatureInput):
    """
    Somebody at this robot ends stops.

    :param operation: the stops; (): all that are known here.
    :param alone: only for this robot, while it hears no majority.
    """

    key: int
    operation: tuple[Stop, ...]
    request_id: str
    timeout_ns: int
    alone: bool = False


@value
class ReleaseResponse(FeatureOutput):
    """The outcome of a ReleaseRequest; always follows."""

    key: int
    status: Status
    reason: str
    outcome: ReleaseOutcome | None = None


@value
class GateUpdate(FeatureInput):
    """
    What the velocity gate of this robot says, several times a second.

    :param incarnation: boot of the order that it obeys.
    :param hold: of that order.
    :param silence_ns: how long the robot may move without a majority; 0: for ever.
    :param fault: why the gate holds the robot by itself; '': it does not; None: it does not say.
    """

    incarnation: int
    hold: int
    motion: Motion
    silence_ns: int
    fault: str | None = None


@value
class ButtonUpdate(FeatureInput):
    """Whether this robot waits for the first message of a stop button that must keep publishing."""

    awaited: bool


@value
class StopNotification(FeatureOutput):
    """
    Whether this robot may move; after each change, and each GateUpdate.

    :param stops: that hold here.
    :param reason: why it may not move, in words; '': it may.
    """

    order: GateOrder
    stops: tuple[Stop, ...]
    reason: str
