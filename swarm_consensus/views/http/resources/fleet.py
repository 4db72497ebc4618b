"""The whole fleet: parking, stops and findings."""

from __future__ import annotations

from collections.abc import Awaitable
from typing import Annotated

from aiohttp import web
import msgspec
from msgspec import Meta, Struct

from swarm_consensus.core.health.finding import Severity
from swarm_consensus.core.radio.keys.rights import STOP_ROBOTS
from swarm_consensus.features.fleet.dispatch.documents import (
    InputDocument,
    MayBeStale,
    WorkName,
    about,
)
from swarm_consensus.features.stop.client import FleetMotion
from swarm_consensus.features.stop.protocol.messages import PERSON, UNNAMED, Motion
from swarm_consensus.views.console.responses import refusal_reason
from swarm_consensus.views.http.backend import SWARM_TIMEOUT_S
from swarm_consensus.views.http.call import (
    AllowStale,
    ApiCall,
    AppliedChange,
    LongName,
    ReasonInput,
    RobotToAsk,
)
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.problems import ProblemCode, ProblemError
from swarm_consensus.views.http.resources.robots import fleet_listing
from swarm_consensus.views.text import NO_ROBOT

_Concerned = Annotated[str, about('The task, mission, robot, area or charger that it concerns.')]
_ByPerson = Annotated[bool, about("Make a person's stop, whose release needs `all`.")]
_Event = Annotated[int, about('If above 0, the finding can be acknowledged.')]


class FleetDocument(Struct):
    """The state of the fleet."""

    parked: Annotated[bool, about('Whether all robots are told to park.')]
    parked_reason: str
    done_in: Annotated[dict[str, float], about('The expected seconds until done, by task.')]
    mission_codes: Annotated[tuple[str, ...], about('Those of the robot that has answered.')]
    may_be_stale: MayBeStale


class StopDocument(Struct):
    """The stops that one robot knows. A stop is not a safety function."""

    stops: Annotated[tuple[str, ...], about('After a POST, its own stop; otherwise all.')]
    at_rest: Annotated[bool, about('Whether every robot has reported that it is at rest.')]
    not_at_rest: Annotated[tuple[str, ...], about('The robots that have not reported that.')]
    motion: Annotated[dict[str, str | None], about('By robot; null if it has not answered.')]
    may_be_stale: Annotated[bool, about('Whether a robot has not answered.')]
    other_stops: Annotated[tuple[str, ...], about('After a POST, the stops of other callers.')] = ()


class ReleaseInput(InputDocument):
    """Names the stops, so that a late retry cannot release a newer one."""

    stops: Annotated[list[LongName], Meta(min_length=1)]
    all: Annotated[bool, about('Allow stops that no POST has made, such as those of persons.')] = (
        False
    )


class FindingDocument(Struct):
    """A problem of the swarm; `code` is stable."""

    code: str
    severity: Severity
    text: str
    fix: str
    robots: tuple[str, ...]
    about: _Concerned
    event: _Event


class FindingPage(Struct):
    """The findings that the robots have reported in the last seconds, errors first."""

    items: list[FindingDocument]
    missing: Annotated[list[str], about('The robots whose own findings this server lacks.')]
    may_be_stale: Annotated[bool, about('Always true, since findings are not in the log.')]


class AcknowledgementInput(InputDocument):
    """The `event` of the finding, so that a later one stays; 0 for all so far."""

    event: Annotated[int, Meta(ge=0, le=2**63 - 1)] = 0


@operation('GET', '/fleet', 'read_fleet')
async def get_fleet(call: ApiCall, stale: AllowStale = False) -> FleetDocument:
    """Read whether the fleet is parked, and when tasks are expected to be done."""
    listing = await fleet_listing(await call.swarm.current(stale))
    done_in = {each.task: each.done_in for each in listing.tasks if each.done_in >= 0}
    return FleetDocument(listing.parked, listing.parked_why, done_in, listing.mission_names, stale)


@operation('POST', '/fleet/park', 'park_all', takes_key=True)
async def park_all(call: ApiCall, body: ReasonInput) -> AppliedChange:
    """Send every robot to the nearest parking spot, with its load."""
    return await call.apply(lambda client: client.controls.park_all, body.reason)


@operation('POST', '/fleet/park/release', 'release_parked', takes_key=True)
async def release_parked(call: ApiCall) -> AppliedChange:
    """Let the parked robots work again."""
    return await call.apply(lambda client: client.controls.release)


@operation('POST', '/fleet/stop', STOP_ROBOTS)
async def stop_robots(call: ApiCall, person: _ByPerson = False) -> StopDocument:
    """Stop all robots until a release. This needs no quorum, and every token may do it."""
    # Programs may share a token, so each request is a caller of its own.
    owner = PERSON if person else UNNAMED
    motion = await _answered(call.swarm.context.stop_robots(owner), ProblemCode.OUTCOME_UNKNOWN)
    return _stop_document(motion, motion.other_stops)


@operation('GET', '/fleet/stop', 'read_status')
async def get_stops(call: ApiCall) -> StopDocument:
    """Read the stops in force, and whether the robots are at rest."""
    context = call.swarm.context
    view = await call.swarm.view()
    motion = context.ask_in_turn(context.clients, view, lambda client: client.fleet.motion())
    return _stop_document(await _answered(motion, ProblemCode.UNAVAILABLE), ())


async def _answered(asked: Awaitable[FleetMotion], unanswered: ProblemCode) -> FleetMotion:
    try:
        motion = await asked
    except web.HTTPServiceUnavailable as error:
        raise ProblemError(ProblemCode.UNAVAILABLE, refusal_reason(error)) from None
    if not motion.robots:
        raise ProblemError(unanswered, motion.reason)
    return motion


def _stop_document(motion: FleetMotion, other_stops: tuple[str, ...]) -> StopDocument:
    moving = tuple(each.robot for each in motion.robots if each.motion is not Motion.AT_REST)
    names = {x.robot: None if x.motion is None else x.motion.name for x in motion.robots}
    is_incomplete = None in names.values()
    return StopDocument(motion.stops, motion.at_rest, moving, names, is_incomplete, other_stops)


@operation('POST', '/fleet/stop/release', 'release_stop')
async def release_stops(call: ApiCall, body: ReleaseInput) -> AppliedChange:
    """Release the stops that a POST has returned. The robots may move once no stop is left."""
    outcome = await call.swarm.change(
        lambda client: client.fleet.release(
            body.stops, all=body.all, owner=UNNAMED, timeout=SWARM_TIMEOUT_S
        )
    )
    return AppliedChange(outcome.reason)


@operation('GET', '/findings', 'read_status')
async def list_findings(call: ApiCall) -> FindingPage:
    """List the problems of the swarm."""
    view = await call.swarm.view()
    if not view.to_ask:
        raise ProblemError(ProblemCode.UNAVAILABLE, NO_ROBOT)
    items = msgspec.convert(view.findings, list[FindingDocument], from_attributes=True)
    missing = [row.robot for row in view.robots if not (row.heard and row.diagnosed)]
    return FindingPage(items, missing, may_be_stale=True)


@operation('POST', '/findings/{code}/acknowledge', 'acknowledge_finding', takes_key=True)
async def acknowledge_finding(
    call: ApiCall, code: WorkName, body: AcknowledgementInput, robot: RobotToAsk = ''
) -> AppliedChange:
    """Acknowledge a finding about past events. One about a single robot needs that `robot`."""
    outcome = await call.swarm.change(
        lambda client: client.acknowledge(
            code, event=body.event, timeout=SWARM_TIMEOUT_S, request_id=call.request_id
        ),
        robot,
    )
    return AppliedChange(outcome.reason)
