"""The controls in the Python clients: `client.controls`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from swarm_consensus import msg
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.limits import Measure, measure_request_id, measure_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.fleet.controls.listing import FleetListing
from swarm_consensus.features.fleet.tasks.client.places import PlaceOrName, task_place
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ID_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.protocol.operations import REASON_CHARACTERS_MAX
from swarm_consensus.srv import ControlFleet, ListFleet

_Request = ControlFleet.Request


@dataclass(frozen=True, slots=True)
class ControlOutcome(Outcome):
    """Result of a change. DECIDED means that it is in the log, not that a robot has moved."""

    status: Status
    reason: str


class ControlMethods(ClientMethods):
    """What an operator does with the fleet (docs/controls.md). None is a safety function."""

    def list(self, *, timeout: float = 2.0) -> PollingFuture[FleetListing]:
        """Read what each robot does, how far it has followed its order, and the expected times."""
        return self._connection.read(
            ListFleet, 'list_fleet', ListFleet.Request(), FleetListing, timeout
        )

    def out_of_service(
        self,
        robot: str,
        *,
        hand_back: bool = False,
        why: str = '',
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[ControlOutcome]:
        """
        Let a robot finish its work and park. It takes no tasks until `in_service`.

        Its vote goes to a robot in service. If there is none, `reason` has a warning.

        :param hand_back: it gives up its task or mission at once, but still delivers a load.
        """
        return self._change(
            _Request.OUT_OF_SERVICE,
            robot,
            timeout,
            request_id,
            hand_back=bool(hand_back),
            why=checked_text(why),
        )

    def in_service(
        self, robot: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ControlOutcome]:
        """End the order of a robot, so that it takes tasks again."""
        return self._change(_Request.IN_SERVICE, robot, timeout, request_id)

    def charge(
        self, robot: str, *, hand_back: bool = False, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ControlOutcome]:
        """Let a robot finish its work, and charge until it is nearly full."""
        return self._change(_Request.CHARGE, robot, timeout, request_id, hand_back=bool(hand_back))

    def go_to(
        self,
        robot: str,
        at: PlaceOrName,
        *,
        hand_back: bool = False,
        why: str = '',
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[ControlOutcome]:
        """
        Like `out_of_service`, but the robot goes to a location or to x and y, and stays there.

        :raises ValueError: the place is empty or invalid.
        """
        if not len(at):
            raise ValueError('give a location, or x and y in m')
        place = (
            msg.TaskPlace(location=checked_text(at)) if isinstance(at, str) else _place(at, None)
        )
        return self._change(
            _Request.GO_TO,
            robot,
            timeout,
            request_id,
            place=place,
            hand_back=bool(hand_back),
            why=checked_text(why),
        )

    def park_all(
        self, why: str = '', *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ControlOutcome]:
        """Send every robot to the nearest parking spot, with its load, until `release`."""
        return self._change(_Request.PARK_ALL, '', timeout, request_id, why=checked_text(why))

    def release(
        self, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ControlOutcome]:
        """
        End `park_all`. A stop, and the orders of single robots, stay in force.

        The `reason` of a success warns of an alarm that will park the robots again.
        """
        return self._change(_Request.RELEASE, '', timeout, request_id)

    def add_location(
        self,
        name: str,
        at: Sequence[float] | None = None,
        *,
        heading: float | None = None,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[ControlOutcome]:
        """
        Add a location; one that swarm.yaml could not have is refused.

        :param at: x and y in m; None for the pose of the robot that this client uses.
        :param heading: in rad; None for any.
        :raises ValueError: the coordinates are invalid, or a heading has none.
        """
        return self._change(
            _Request.ADD_LOCATION,
            name,
            timeout,
            request_id,
            place=_place(at, heading),
            here=at is None,
        )

    def move_location(
        self,
        name: str,
        at: Sequence[float] | None = None,
        *,
        heading: float | None = None,
        force: bool = False,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[ControlOutcome]:
        """Move a location, as in `add_location`. If tasks use it, that needs `force`."""
        return self._change(
            _Request.MOVE_LOCATION,
            name,
            timeout,
            request_id,
            place=_place(at, heading),
            here=at is None,
            force=bool(force),
        )

    def remove_location(
        self, name: str, *, force: bool = False, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[ControlOutcome]:
        """Remove a location. Without `force`, a refusal names the work that uses it."""
        return self._change(_Request.REMOVE_LOCATION, name, timeout, request_id, force=bool(force))

    def _change(
        self, operation: int, name: str, timeout: float, request_id: str, **fields: Any
    ) -> PollingFuture[ControlOutcome]:
        request_id = self._connection.request_id(request_id)
        request = _Request(
            operation=operation, name=checked_text(name), request_id=request_id, **fields
        )
        return self._connection.change(
            ControlFleet,
            'control_fleet',
            request,
            ControlOutcome,
            timeout,
            retry=Resend.SAME_ROBOT if request.here else Resend.ANY_ROBOT,
            measure=_measure,
        )


class AsyncioControlMethods(Twin):
    """`ControlMethods` for asyncio programs."""

    list = awaited(ControlMethods.list)
    out_of_service = awaited(ControlMethods.out_of_service)
    in_service = awaited(ControlMethods.in_service)
    charge = awaited(ControlMethods.charge)
    go_to = awaited(ControlMethods.go_to)
    park_all = awaited(ControlMethods.park_all)
    release = awaited(ControlMethods.release)
    add_location = awaited(ControlMethods.add_location)
    move_location = awaited(ControlMethods.move_location)
    remove_location = awaited(ControlMethods.remove_location)


def _place(at: Sequence[float] | None, heading: float | None) -> msg.TaskPlace:
    if at is None and heading is not None:
        raise ValueError('a heading needs coordinates')
    place = task_place((0.0, 0.0) if at is None else at, ())
    return to_message(
        msg.TaskPlace(), place, has_heading=heading is not None, heading=float(heading or 0.0)
    )


def _measure(request: ControlFleet.Request) -> Iterator[Measure]:
    yield measure_text('the name', request.name, ID_CHARACTERS_MAX)
    yield measure_text('the location', request.place.location, ID_CHARACTERS_MAX)
    yield measure_text('the reason', request.why, REASON_CHARACTERS_MAX)
    yield measure_request_id(request)
