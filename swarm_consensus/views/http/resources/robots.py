"""The robots, and the orders to one of them."""

from __future__ import annotations

from typing import Annotated

from msgspec import Struct

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.controls.listing import ActivityCode, FleetListing, RobotSummary
from swarm_consensus.features.fleet.dispatch.documents import (
    InputDocument,
    MayBeStale,
    PlaceInput,
    WorkName,
    about,
    plain_place,
)
from swarm_consensus.features.fleet.tasks.protocol.explanations import WorkerActivity, WorkerSummary
from swarm_consensus.features.fleet.tasks.protocol.itinerary import shown_capabilities
from swarm_consensus.views.http.backend import SWARM_TIMEOUT_S, RobotSession
from swarm_consensus.views.http.call import AllowStale, ApiCall, AppliedChange, ReasonText
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.problems import not_found
from swarm_consensus.views.values import RobotRow


class RobotDocument(Struct):
    """A robot, as it has last reported to the swarm."""

    name: str
    activity: Annotated[str, about(f'One of: {", ".join(ActivityCode)}.')]
    text: Annotated[str, about('The activity in words.')]
    reason: str
    task: str
    order: Annotated[str, about("The operator's order that it has, if any.")]
    progress: Annotated[str, about('How far it has followed that order.')]
    battery: Annotated[float | None, about('From 0 to 1, to within 0.05; null if unknown.')]
    capabilities: tuple[str, ...]
    may_be_stale: MayBeStale


class RobotPage(Struct):
    """All robots, sorted by name."""

    items: list[RobotDocument]
    may_be_stale: MayBeStale


class ChargeInput(InputDocument):
    """With `hand_back`, the robot gives up its task at once, but still delivers a load."""

    hand_back: bool = False


class OutOfServiceInput(ChargeInput):
    """With `hand_back`, the robot gives up its task at once, but still delivers a load."""

    reason: ReasonText = ''


class GoToInput(OutOfServiceInput, kw_only=True):
    """The location or point at which the robot stays."""

    at: PlaceInput


class ManualInput(InputDocument):
    """Whether a person drives the robot."""

    manual: bool


async def fleet_listing(robot: RobotSession) -> FleetListing:
    """Return the listing of a robot, which it also gives without a quorum."""
    return await robot.ask(
        lambda client: client.controls.list(timeout=SWARM_TIMEOUT_S),
        is_usable=lambda listing: listing.status is Status.NO_QUORUM,
    )


@operation('GET', '/robots', 'read_fleet', 'read_tasks')
async def list_robots(call: ApiCall, stale: AllowStale = False) -> RobotPage:
    """List the robots with their activity and battery."""
    return RobotPage(await _robots(call, stale), stale)


@operation('GET', '/robots/{name}', 'read_fleet', 'read_tasks')
async def get_robot(call: ApiCall, name: WorkName, stale: AllowStale = False) -> RobotDocument:
    """Read the activity and battery of a robot."""
    for robot in await _robots(call, stale):
        if robot.name == name:
            return robot
    raise not_found(f"robot '{name}'", stale)


async def _robots(call: ApiCall, stale: bool) -> list[RobotDocument]:
    robot = await call.swarm.current(stale)
    listing = await fleet_listing(robot)
    work = await robot.ask(
        lambda client: client.tasks.explain(count_max=0, timeout=SWARM_TIMEOUT_S)
    )
    workers = {each.robot: each for each in work.workers}
    # The listing has only the robots that have ever worked.
    summaries = {row.robot: _without_work(row) for row in (await call.swarm.view()).robots}
    summaries |= {each.robot: each for each in listing.robots}
    return [_document(summaries[name], workers.get(name), stale) for name in sorted(summaries)]


def _without_work(row: RobotRow) -> RobotSummary:
    if row.state == 'alive':
        return RobotSummary(row.robot, ActivityCode.NO_WORKER, 'no worker')
    return RobotSummary(row.robot, ActivityCode.UNKNOWN, 'not heard')


def _document(summary: RobotSummary, worker: WorkerSummary | None, stale: bool) -> RobotDocument:
    worker = worker or WorkerSummary(summary.robot, WorkerActivity.UNKNOWN)
    has_level = worker.battery >= 0 and summary.activity != ActivityCode.UNKNOWN
    return RobotDocument(
        name=summary.robot,
        activity=summary.activity,
        text=summary.text,
        reason=summary.reason,
        task=summary.task,
        order=summary.order,
        progress=summary.progress,
        battery=round(worker.battery, 2) if has_level else None,
        capabilities=shown_capabilities(worker.capabilities),
        may_be_stale=stale,
    )


@operation('POST', '/robots/{name}/out-of-service', 'order_robot:{name}', takes_key=True)
async def take_out_of_service(
    call: ApiCall, name: WorkName, body: OutOfServiceInput
) -> AppliedChange:
    """Let a robot finish its work and park. It takes no tasks until it is back in service."""
    return await call.apply(
        lambda client: client.controls.out_of_service,
        name,
        hand_back=body.hand_back,
        why=body.reason,
    )


@operation('POST', '/robots/{name}/in-service', 'order_robot:{name}', takes_key=True)
async def put_in_service(call: ApiCall, name: WorkName) -> AppliedChange:
    """End the order of a robot, so that it takes tasks again."""
    return await call.apply(lambda client: client.controls.in_service, name)


@operation('POST', '/robots/{name}/charge', 'order_robot:{name}', takes_key=True)
async def send_to_charge(call: ApiCall, name: WorkName, body: ChargeInput) -> AppliedChange:
    """Let a robot finish its work, and charge until it is nearly full."""
    return await call.apply(lambda client: client.controls.charge, name, hand_back=body.hand_back)


@operation('POST', '/robots/{name}/go-to', 'order_robot:{name}', takes_key=True)
async def send_to_place(call: ApiCall, name: WorkName, body: GoToInput) -> AppliedChange:
    """Take a robot out of service, and send it to a place."""
    at = plain_place(body.at)
    return await call.apply(
        lambda client: client.controls.go_to, name, at, hand_back=body.hand_back, why=body.reason
    )


@operation('POST', '/robots/{name}/manual', 'drive_by_hand', takes_key=True)
async def set_manual(call: ApiCall, name: WorkName, body: ManualInput) -> AppliedChange:
    """Take a robot out of right of way so that a person can drive it, or put it back."""
    return await call.apply(lambda client: client.routes.set_manual, name, body.manual)
