"""Fleet-wide stop and release, as `SwarmClient.fleet`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
import os
from typing import TYPE_CHECKING

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.calls import poll_timeout
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.stop.protocol.messages import (
    OWNER_CHARACTERS_MAX,
    Motion,
    RobotMotion,
    is_owner,
    newest_stops,
    parse_stop,
)
from swarm_consensus.srv import ReleaseStop, Stop

# Every client imports this module, so the runtime's values are imported on first use.
if TYPE_CHECKING:
    from swarm_consensus.features.stop.messages import ReleaseResponse, StopResponse


@value
class FleetMotion:
    """
    Motion state of all robots, as reported within the last second.

    :param at_rest: whether every robot has reported that it is at rest.
    :param reason: why no robot answered; '' if one did.
    :param stops: names of the caller's active stops from `stop`, and of all from `motion`.
    :param robots: `RobotMotion` of each robot; its `motion` is None if the robot did not report.
    :param other_stops: names of the active stops of other callers.
    """

    at_rest: bool
    reason: str = ''
    stops: tuple[str, ...] = ()
    robots: tuple[RobotMotion, ...] = ()
    other_stops: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return self.at_rest


@value
class ReleasedStops(Outcome):
    """
    The result of a release.

    :param status: DECIDED if the stops were released.
    :param stops: names of the released stops; later stops, and those of others, remain active.
    """

    _asked = 'the release of a stop'

    status: Status
    reason: str
    stops: tuple[str, ...] = ()


class Fleet(ClientMethods):
    """`SwarmClient` methods that stop and release all robots (docs/stop.md)."""

    def __init__(self, connection: RobotConnection) -> None:
        super().__init__(connection)
        self._owner = f'client-{os.urandom(6).hex()}'

    def stop(
        self, *, timeout: float = 5.0, request_id: str = '', owner: str | None = None
    ) -> PollingFuture[FleetMotion]:
        """
        Stop all robots and wait until they are at rest. The stop lasts until released.

        :param timeout: seconds to wait; the result then lists the robots that are not at rest.
        :param request_id: a robot that has recently received this id does not stop again.
        :param owner: a name by which the program can release the stop after a restart. By default,
            this client owns the stop. '' is a person, whose stop only a release of all ends.
        :returns: the `FleetMotion`.
        """
        request_id = self._connection.request_id(request_id)
        return self._call_stop_service(True, request_id, self._checked_owner(owner), timeout)

    def motion(self, *, timeout: float = 1.0) -> PollingFuture[FleetMotion]:
        """
        Query the motion of all robots and the active stops.

        :param timeout: seconds to wait; the result then lists the robots that did not report.
        :returns: the `FleetMotion`.
        """
        return self._call_stop_service(False, '', self._owner, timeout)

    def _checked_owner(self, owner: str | None) -> str:
        if owner is None:
            return self._owner
        if not is_owner(checked_text(owner)):
            raise ValueError(
                f'owner is {owner!r}, must have at most {OWNER_CHARACTERS_MAX} ASCII letters, '
                'digits, `_` and `-`'
            )
        return owner

    def _call_stop_service(
        self, stop: bool, request_id: str, owner: str, timeout: float
    ) -> PollingFuture[FleetMotion]:
        from swarm_consensus.features.stop.messages import StopRequest

        return self._connection.ask(
            Stop,
            'stop',
            lambda: Stop.Request(stop=stop, request_id=request_id, owner=owner),
            value=lambda timeout_ns: StopRequest(0, stop, timeout_ns, request_id, owner),
            result=partial(_motion_of, stop),
            convert=_motion_from,
            otherwise=lambda why: FleetMotion(False, why),
            timeout=timeout,
            # A second robot makes a stop of its own, which is better than none.
            retry=Resend.ANY_ROBOT,
            merge=_with_stops_of if stop else None,
            attempt_timeout=partial(poll_timeout, timeout),
        )

    def release(
        self,
        stops: Sequence[str] = (),
        *,
        all: bool = False,
        owner: str | None = None,
        alone: bool = False,
        timeout: float = 2.0,
    ) -> PollingFuture[ReleasedStops]:
        """
        Release the caller's stops. The robots may move once no stop is left.

        :param stops: names of the stops; () for each of the caller's that the robot knows. Later
            stops remain active. The stop of another caller makes the status REFUSED.
        :param all: also release the stops of other programs and of persons.
        :param owner: the name that was given to `stop`.
        :param alone: release only this robot while it is cut off from the majority.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :returns: the `ReleasedStops`.
        """
        from swarm_consensus.features.stop.messages import ReleaseRequest

        names = [checked_text(name) for name in stops]
        caller = self._checked_owner(owner)
        request_id = self._connection.request_id()
        return self._connection.ask(
            ReleaseStop,
            'release_stop',
            lambda: ReleaseStop.Request(
                stops=names, alone=alone, request_id=request_id, owner=caller, all=all
            ),
            value=lambda timeout_ns: ReleaseRequest(
                0,
                tuple(map(parse_stop, names)),
                request_id,
                timeout_ns,
                alone,
                None if all else caller,
            ),
            result=_released_of,
            convert=lambda x: ReleasedStops(Status(x.status), x.reason, tuple(x.stops)),
            otherwise=lambda why: ReleasedStops(Status.UNKNOWN, why),
            timeout=timeout,
            # Without names, a robot that gets the request late would release later stops too.
            retry=Resend.ANY_ROBOT if names and not alone else Resend.SAME_ROBOT,
        )


class AsyncioFleet(Twin):
    """`Fleet` for asyncio programs."""

    stop = awaited(Fleet.stop)
    motion = awaited(Fleet.motion)
    release = awaited(Fleet.release)


def _released_of(response: ReleaseResponse) -> ReleasedStops:
    stops = () if response.outcome is None else response.outcome.stops
    return ReleasedStops(response.status, response.reason, tuple(each.name for each in stops))


def _with_stops_of(first: FleetMotion, later: FleetMotion) -> FleetMotion:
    """Add the stops of another robot's response; the first robot may not have received them yet."""
    own = _newest({*first.stops, *later.stops})
    # A robot takes an unnamed stop that another robot has made for that of another caller.
    others = _newest({*first.other_stops, *later.other_stops} - set(own))
    return replace(first, stops=own, other_stops=others)


def _newest(names: set[str]) -> tuple[str, ...]:
    return tuple(stop.name for stop in newest_stops(map(parse_stop, names)))


def _motion_of(has_stopped: bool, response: StopResponse) -> FleetMotion:
    stops = tuple(each.name for each in (response.own if has_stopped else response.stops))
    others = tuple(each.name for each in response.others)
    return FleetMotion(response.all_at_rest, '', stops, response.robots, others)


def _motion_from(response: Stop.Response) -> FleetMotion:
    robots = tuple(
        RobotMotion(each.robot, Motion(each.motion) if each.motion else None, each.reason)
        for each in response.robots
    )
    return FleetMotion(
        response.at_rest,
        response.reason,
        tuple(response.stops),
        robots,
        tuple(response.other_stops),
    )
