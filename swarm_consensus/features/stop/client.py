"""Fleet-wide stop and release, as `SwarmClient.fleet`."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.answers import Outcome
from swarm_consensus.core.client.given import carried
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.polling_future import PollingFuture
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.features.stop.protocol.messages import Motion, RobotMotion
from swarm_consensus.srv import ReleaseStop, Stop


@value
class FleetMotion:
    """
    Motion state of all robots, as reported within the last second.

    :param at_rest: whether every robot has reported that it is at rest.
    :param reason: why no robot answered; '' if one did.
    :param stops: names of the active stops.
    :param robots: `RobotMotion` of each robot; its `motion` is None if the robot did not report.
    """

    at_rest: bool
    reason: str = ''
    stops: tuple[str, ...] = ()
    robots: tuple[RobotMotion, ...] = ()


@value
class ReleasedStops(Outcome):
    """
    The result of a release.

    :param status: DECIDED if the stops were released.
    :param stops: names of the released stops; later stops remain active.
    """

    _asked = 'the release of a stop'

    status: Status
    reason: str
    stops: tuple[str, ...] = ()


class Fleet(ClientMethods):
    """`SwarmClient` methods that stop and release all robots (docs/stop.md)."""

    def stop(self, *, timeout: float = 5.0) -> PollingFuture[FleetMotion]:
        """
        Stop all robots and wait until they are at rest. The stop lasts until released.

        :param timeout: seconds to wait; the result then lists the robots that are not at rest.
        :returns: the `FleetMotion`.
        """
        request = Stop.Request(stop=True, request_id=self._connection.request_id())
        return self._move(request, timeout)

    def motion(self, *, timeout: float = 1.0) -> PollingFuture[FleetMotion]:
        """
        Query the motion of all robots and the active stops.

        :param timeout: seconds to wait; the result then lists the robots that did not report.
        :returns: the `FleetMotion`.
        """
        return self._move(Stop.Request(stop=False), timeout)

    def _move(self, request: Stop.Request, timeout: float) -> PollingFuture[FleetMotion]:
        return self._connection.ask(
            Stop,
            'stop',
            request,
            convert=_motion_from,
            otherwise=lambda why: FleetMotion(False, why),
            timeout=timeout,
        )

    def release(
        self, stops: Sequence[str] = (), *, alone: bool = False, timeout: float = 2.0
    ) -> PollingFuture[ReleasedStops]:
        """
        Release stops, so that the robots may move.

        :param stops: names of the stops; () for all that the robot knows. Later stops remain
            active.
        :param alone: release only this robot while it is cut off from the majority.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :returns: the `ReleasedStops`.
        """
        names = [carried(name) for name in stops]
        request_id = self._connection.request_id()
        return self._connection.ask(
            ReleaseStop,
            'release_stop',
            ReleaseStop.Request(stops=names, alone=alone, request_id=request_id),
            convert=lambda x: ReleasedStops(Status(x.status), x.reason, tuple(x.stops)),
            otherwise=lambda why: ReleasedStops(Status.UNKNOWN, why),
            timeout=timeout,
            anywhere=not alone,
        )


class AsyncioFleet(Twin):
    """`Fleet` for asyncio programs."""

    stop = awaited(Fleet.stop)
    motion = awaited(Fleet.motion)
    release = awaited(Fleet.release)


def _motion_from(response: Stop.Response) -> FleetMotion:
    robots = tuple(
        RobotMotion(each.robot, Motion(each.motion) if each.motion else None, each.reason)
        for each in response.robots
    )
    return FleetMotion(response.at_rest, response.reason, tuple(response.stops), robots)
