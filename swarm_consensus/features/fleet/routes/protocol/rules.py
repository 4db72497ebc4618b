"""
Validates each operation on the route table, and applies it. docs/routes.md states these rules.

Each function tests its rules in order, and the first that fails gives the status. The order is part
of the log's format: all replicas must give the same status.
"""

from __future__ import annotations

from swarm_consensus.core.base.values import replace
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.holding import RouteDraft, enters
from swarm_consensus.features.fleet.routes.protocol.operations import RouteOutcome, RouteStatus
from swarm_consensus.features.fleet.routes.protocol.view import STRIDE, RobotRoute, RouteView

# A robot whose proposals lose to newer routes this often in a row gets a turn.
TURN_AFTER = 3
# A turn refuses this many proposals of other robots for each of those losses. It is not counted in
# time, since committed time may stand still.
TURN_LENGTH = 4
# Areas and edges have a limit each, so that blocked edges leave room for an operator's areas.
_CLOSURES_OF_A_KIND_MAX = ops.CLOSURES_MAX // 2


def execute(
    view: RouteView, operation: ops.RouteOperation, time_ms: int
) -> tuple[RouteView, RouteOutcome]:
    """Return the next version of the table, or the same if nothing changes, and the outcome."""
    draft = RouteDraft(view)
    if isinstance(operation, ops.RobotOperation):
        outcome = _by_robot(draft, operation, time_ms)
    else:
        outcome = RouteOutcome(_by_leader_or_operator(draft, operation, time_ms))
    return draft.finish(time_ms), outcome


def _by_robot(draft: RouteDraft, op: ops.RobotOperation, time_ms: int) -> RouteOutcome:
    old = draft.routes.get(op.robot)
    if not _knows_own_route(draft, op, old):
        return RouteOutcome(RouteStatus.STALE)
    if isinstance(op, ops.ClaimFloor):
        return _claim(draft, op, old, time_ms)
    # A robot claims the floor under it before anything else.
    if old is None:
        return RouteOutcome(RouteStatus.UNKNOWN)
    if isinstance(op, ops.WantFloor):
        return RouteOutcome(_want(draft, op, old))
    # Only a claim confirms a position after a restore, and a yield would also clear that mark.
    if isinstance(op, ops.YieldFloor) and old.unconfirmed:
        return RouteOutcome(RouteStatus.UNKNOWN)
    if not _keeps_only_held_steps(op, old):
        return RouteOutcome(RouteStatus.INVALID)
    if _has_passed_kept_steps(op, old):
        return RouteOutcome(RouteStatus.STALE)
    kept = _kept_part(op, old, draft.version, time_ms)
    if isinstance(op, ops.YieldFloor):
        return _hold_only(draft, kept, old)
    return _propose(draft, op, old, kept)


def _by_leader_or_operator(
    draft: RouteDraft, op: ops.ReportProgress | ops.LoseRobot | ops.OperatorChange, time_ms: int
) -> RouteStatus:
    if isinstance(op, ops.ReportProgress):
        return _report_progress(draft, op, time_ms)
    if isinstance(op, ops.LoseRobot):
        return _lose(draft, op.robot)
    if isinstance(op, ops.ClearRobot):
        return _clear(draft, op.robot)
    if isinstance(op, ops.SetManual):
        return _set_manual(draft, op)
    if isinstance(op, ops.CloseFloor):
        return _close(draft, op, time_ms)
    return _reopen(draft, op.name)


def _knows_own_route(draft: RouteDraft, op: ops.RobotOperation, old: RobotRoute | None) -> bool:
    """Return whether the robot acted on a version that has its present route, or its removal."""
    # The table does not record which robot was cleared, so any clear counts.
    last_change = old.id if old else draft.cleared
    return last_change <= op.base < draft.version


def _keeps_only_held_steps(op: ops.ProposeRoute | ops.YieldFloor, old: RobotRoute) -> bool:
    return op.start >= 0 and op.keep >= 0 and op.start + op.keep <= old.held


def _has_passed_kept_steps(op: ops.ProposeRoute | ops.YieldFloor, old: RobotRoute) -> bool:
    return old.reached > op.start + op.keep


def _claim(
    draft: RouteDraft, op: ops.ClaimFloor, old: RobotRoute | None, time_ms: int
) -> RouteOutcome:
    """Hold the floor under a robot. If another robot holds it too, both are in conflict."""
    slot = old.slot if old else draft.free_slot()
    if slot is None:
        return RouteOutcome(RouteStatus.FULL)
    points = (*op.dock, op.at)
    route = RobotRoute(
        robot=op.robot,
        slot=slot,
        id=draft.version,
        tag=op.tag,
        points=points,
        times=(time_ms,) * len(points),
        clearance=op.clearance,
        horizon=op.horizon,
        graph=op.graph,
        reported_ms=time_ms,
        held=len(points) - 1,
    )
    return _hold_only(draft, route, old)


def _kept_part(
    op: ops.ProposeRoute | ops.YieldFloor, old: RobotRoute, version: int, time_ms: int
) -> RobotRoute:
    """Return a new route of the steps that an operation keeps. All of them are held."""
    kept = slice(op.start, op.start + op.keep + 1)
    return RobotRoute(
        robot=op.robot,
        slot=old.slot,
        id=version,
        tag=op.tag,
        points=old.points[kept],
        times=old.times[kept],
        clearance=old.clearance,
        horizon=old.horizon,
        graph=old.graph,
        reported_ms=time_ms,
        reached=max(0, old.reached - op.start),
        held=op.keep,
        speed=old.speed,
    )


def _hold_only(draft: RouteDraft, route: RobotRoute, old: RobotRoute | None) -> RouteOutcome:
    """Replace a route by one that is held to its end, and so needs no place in the order."""
    if not route.robot or not route.keeps_bounds():
        return RouteOutcome(RouteStatus.INVALID)
    # `cut_back` needs the old conflicts, to update the other robot of each.
    draft.routes[route.robot] = replace(route, conflicts=old.conflicts if old else ())
    draft.cut_back([route.robot])
    return RouteOutcome(RouteStatus.DONE, route.id, draft.routes[route.robot].conflicts)


def _want(draft: RouteDraft, op: ops.WantFloor, old: RobotRoute) -> RouteStatus:
    if len(op.points) > ops.POINTS_MAX or not ops.in_range(*op.points):
        return RouteStatus.INVALID
    draft.routes[op.robot] = replace(old, wanted=op.points)
    return RouteStatus.DONE


def _propose(
    draft: RouteDraft, op: ops.ProposeRoute, old: RobotRoute, kept: RobotRoute
) -> RouteOutcome:
    route = _proposed_route(op, kept)
    if not (_names_earlier_routes(op, route) and route.keeps_bounds() and _continues(route, kept)):
        return RouteOutcome(RouteStatus.INVALID)
    # Robots that hold the same floor both stop.
    if old.conflicts:
        return RouteOutcome(RouteStatus.CONFLICT, robots=old.conflicts)
    # No floor is known to be free while a robot may be anywhere.
    if unconfirmed := sorted(name for name, each in draft.routes.items() if each.unconfirmed):
        return RouteOutcome(RouteStatus.BLOCKED, robots=tuple(unconfirmed))
    if _is_turn_of_another(draft, op.robot):
        draft.turn_left -= 1
        return RouteOutcome(RouteStatus.BUSY, robots=(draft.turn,))
    # `insert` has the rules of the order: not ahead of held floor, and no waiting in a circle.
    outcome = draft.insert(route, op)
    draft.end_turn()
    if _lost_to_newer_route(draft, op, outcome):
        _count_refusal(draft, old)
    return outcome


def _proposed_route(op: ops.ProposeRoute, kept: RobotRoute) -> RobotRoute:
    x, y = kept.points[0]
    arrival_ms = kept.reported_ms
    points = [(x, y)]
    times = [arrival_ms]
    for dx, dy, duration_ms in op.moves:
        x += dx
        y += dy
        arrival_ms += duration_ms
        points.append((x, y))
        times.append(arrival_ms)
    return replace(
        kept,
        points=tuple(points),
        times=tuple(times),
        speed=op.speed,
        goal=op.goal,
        work_ms=op.work_ms,
        paused=op.pause,
    )


def _names_earlier_routes(op: ops.ProposeRoute, route: RobotRoute) -> bool:
    """Return whether each item of the proposed order has two steps and an earlier route's id."""
    return all(
        _is_step(own) and _is_step(theirs) and 0 <= other_id < route.id
        for own, other_id, theirs in op.after
    )


def _is_step(number: int) -> bool:
    return 0 <= number < STRIDE


def _continues(route: RobotRoute, kept: RobotRoute) -> bool:
    """Return whether a route begins with the held steps that it keeps."""
    return route.points[: len(kept.points)] == kept.points


def _is_turn_of_another(draft: RouteDraft, robot: str) -> bool:
    return draft.turn not in ('', robot) and draft.turn_left != 0


def _lost_to_newer_route(draft: RouteDraft, op: ops.ProposeRoute, outcome: RouteOutcome) -> bool:
    """Return whether a proposal was refused because of a route that its robot did not know."""
    return any(draft.routes[name].id > op.base for name in outcome.robots)


def _count_refusal(draft: RouteDraft, old: RobotRoute) -> None:
    """Give a robot a turn if it keeps losing, so that faster planners cannot starve it."""
    refusals = min(old.refusals + 1, ops.ROBOTS_MAX)
    draft.routes[old.robot] = replace(old, refusals=refusals)
    if refusals >= TURN_AFTER:
        draft.turn = old.robot
        draft.turn_left = TURN_LENGTH * refusals


def _report_progress(draft: RouteDraft, op: ops.ReportProgress, time_ms: int) -> RouteStatus:
    """Free the floor that robots have passed. A lost robot that reports again continues."""
    in_conflict = []
    for report in op.reports:
        old = draft.routes.get(report.robot)
        if old is None or not _is_on_held_floor(report, old):
            continue
        route = replace(
            old,
            reached=max(old.reached, report.reached),
            paused=old.paused and not report.onward,
            lost=False,
        )
        if route != old:
            draft.routes[old.robot] = replace(route, reported_ms=time_ms)
            if old.conflicts:
                in_conflict.append(old.robot)
    draft.drop_finished()
    # A conflict ends if it was on floor that one of its robots has now passed.
    draft.cut_back(in_conflict)
    return RouteStatus.DONE


def _is_on_held_floor(report: ops.RouteProgress, route: RobotRoute) -> bool:
    return report.route == route.id and report.reached <= route.held and not route.unconfirmed


def _lose(draft: RouteDraft, robot: str) -> RouteStatus:
    """Mark a robot as lost. No timeout frees floor, so it keeps what it holds."""
    old = draft.routes.get(robot)
    if old is None:
        return RouteStatus.UNKNOWN
    draft.routes[robot] = replace(old, lost=True, wanted=())
    draft.cut_back([robot])
    if draft.turn == robot:
        draft.end_turn()
    return RouteStatus.DONE


def _clear(draft: RouteDraft, robot: str) -> RouteStatus:
    """Free the floor of a lost robot, and end its manual mode."""
    old = draft.routes.get(robot)
    if old is None and robot not in draft.manual:
        return RouteStatus.UNKNOWN
    if old and not old.lost:
        return RouteStatus.NOT_LOST
    draft.manual = tuple(each for each in draft.manual if each != robot)
    if old:
        draft.remove(robot)
        draft.cleared = draft.version
        if draft.turn == robot:
            draft.end_turn()
    return RouteStatus.DONE


def _set_manual(draft: RouteDraft, op: ops.SetManual) -> RouteStatus:
    """Begin or end manual mode. It ends only while the robot's position is known."""
    was_manual = op.robot in draft.manual
    if op.manual == was_manual:
        return RouteStatus.DONE
    old = draft.routes.get(op.robot)
    is_located = old is not None and not old.lost
    if not op.manual and not is_located:
        return RouteStatus.LOST
    others = set(draft.manual) - {op.robot}
    if not op.robot or len(others) >= ops.ROBOTS_MAX:
        return RouteStatus.INVALID
    draft.manual = tuple(sorted({*others, op.robot} if op.manual else others))
    if old:
        draft.cut_back([op.robot])
    return RouteStatus.DONE


def _close(draft: RouteDraft, op: ops.CloseFloor, time_ms: int) -> RouteStatus:
    """Close floor, and cut the routes through it back to what they hold."""
    new = op.closure
    if not _is_valid_closure(new) or not 0 <= op.duration_ms <= ops.AMOUNT_MAX:
        return RouteStatus.INVALID
    old = draft.closures.get(new.name)
    # Moving an area would reopen its floor.
    if old and not _is_same_floor(old, new):
        return RouteStatus.CONFLICT
    same_kind = [closure for closure in draft.closures.values() if closure.area == new.area]
    if not old and len(same_kind) >= _CLOSURES_OF_A_KIND_MAX:
        return RouteStatus.FULL
    closure = replace(new, until_ms=time_ms + op.duration_ms if op.duration_ms else 0)
    draft.closures[new.name] = closure
    draft.cut_back([name for name, route in draft.routes.items() if enters(route, [closure])])
    return RouteStatus.DONE


def _is_valid_closure(closure: ops.FloorClosure) -> bool:
    is_empty_edge = not closure.area and closure.a == closure.b
    return bool(closure.name) and ops.in_range(closure.a, closure.b) and not is_empty_edge


def _is_same_floor(one: ops.FloorClosure, other: ops.FloorClosure) -> bool:
    return one.area == other.area and {one.a, one.b} == {other.a, other.b}


def _reopen(draft: RouteDraft, name: str) -> RouteStatus:
    if name not in draft.closures:
        return RouteStatus.UNKNOWN
    del draft.closures[name]
    return RouteStatus.DONE
