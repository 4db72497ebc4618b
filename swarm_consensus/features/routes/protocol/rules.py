"""Validates each operation on the route table, and applies it."""

from __future__ import annotations

from swarm_consensus.core.base.values import replace
from swarm_consensus.features.routes.protocol import operations as ops
from swarm_consensus.features.routes.protocol.holding import RouteDraft, enters
from swarm_consensus.features.routes.protocol.image import in_range, is_valid
from swarm_consensus.features.routes.protocol.operations import RouteOutcome, RouteStatus
from swarm_consensus.features.routes.protocol.view import STRIDE, RobotRoute, RouteView

# A robot whose proposals lose to newer routes this often in a row gets a turn. Its length is
# counted in refusals of others, since committed time may stand still, and grows with each loss.
TURN_AFTER = 3
TURN_LENGTH = 4


def execute(
    view: RouteView, operation: ops.RouteOperation, time_ms: int
) -> tuple[RouteView, RouteOutcome]:
    """Return the next version of the table, or the same if nothing changes, and the outcome."""
    draft = RouteDraft(view)
    if isinstance(operation, ops.RobotOperation):
        result = _by_robot(draft, operation, time_ms)
    elif isinstance(operation, ops.ReportProgress):
        result = _progress(draft, operation, time_ms)
    elif isinstance(operation, ops.CloseFloor | ops.ReopenFloor):
        result = _closure(draft, operation, time_ms)
    elif isinstance(operation, ops.SetManual):
        result = _manual(draft, operation)
    else:
        result = _absent(draft, operation)
    outcome = result if isinstance(result, RouteOutcome) else RouteOutcome(result)
    return draft.finish(time_ms), outcome


def _by_robot(draft: RouteDraft, op: ops.RobotOperation, now: int) -> RouteOutcome | RouteStatus:
    old, number = draft.routes.get(op.robot), draft.version
    if not (old.id if old else draft.cleared) <= op.base < number:
        return RouteStatus.STALE
    if isinstance(op, ops.ClaimFloor):
        free = set(range(ops.ROBOTS_MAX)) - {r.slot for r in draft.routes.values() if r != old}
        if not free:
            return RouteStatus.FULL
        slot, size = old.slot if old else min(free), (op.clearance, op.horizon, op.graph)
        points, times = (*op.dock, op.at), (now,) * (len(op.dock) + 1)
        route = RobotRoute(
            op.robot, slot, number, op.tag, points, times, *size, now, 0, len(op.dock)
        )
    elif old is None or (old.unconfirmed and isinstance(op, ops.YieldFloor)):
        return RouteStatus.UNKNOWN
    elif isinstance(op, ops.WantFloor):
        if len(op.points) > ops.POINTS_MAX or not in_range(*op.points):
            return RouteStatus.INVALID
        draft.routes[op.robot] = replace(old, wanted=op.points)
        return RouteStatus.DONE
    elif not 0 <= op.start <= op.start + op.keep <= old.held:
        return RouteStatus.INVALID
    elif op.start + op.keep < old.reached:
        return RouteStatus.STALE
    else:
        kept = slice(op.start, op.start + op.keep + 1)
        points, times = old.points[kept], old.times[kept]
        size = old.clearance, old.horizon, old.graph
        route = RobotRoute(op.robot, old.slot, number, op.tag, points, times, *size, now)
        route = replace(
            route, reached=max(0, old.reached - op.start), held=op.keep, speed=old.speed
        )
        if isinstance(op, ops.ProposeRoute):
            return _propose(draft, op, route)
    if not (op.robot and is_valid(route)):
        return RouteStatus.INVALID
    draft.routes[op.robot] = replace(route, conflicts=old.conflicts if old else ())
    draft.cut_back([op.robot])
    return RouteOutcome(RouteStatus.DONE, number, draft.routes[op.robot].conflicts)


def _propose(
    draft: RouteDraft, op: ops.ProposeRoute, kept: RobotRoute
) -> RouteOutcome | RouteStatus:
    old, points, times = draft.routes[op.robot], [kept.points[0]], [kept.reported_ms]
    for x, y, duration in op.moves:
        points.append((points[-1][0] + x, points[-1][1] + y))
        times.append(times[-1] + duration)
    route = replace(kept, points=tuple(points), times=tuple(times), speed=op.speed)
    route = replace(route, goal=op.goal, work_ms=op.work_ms, paused=op.pause)
    named = all(0 <= a < STRIDE > c >= 0 <= b < route.id for a, b, c in op.after)
    if not (named and is_valid(route) and route.points[: op.keep + 1] == kept.points):
        return RouteStatus.INVALID
    if old.conflicts:
        return RouteOutcome(RouteStatus.CONFLICT, 0, old.conflicts)
    if absent := tuple(sorted(name for name, r in draft.routes.items() if r.unconfirmed)):
        return RouteOutcome(RouteStatus.BLOCKED, 0, absent)
    if draft.turn not in ('', op.robot) and draft.turn_left:
        draft.turn_left -= 1
        return RouteOutcome(RouteStatus.BUSY, 0, (draft.turn,))
    outcome = draft.insert(route, op)
    draft.turn, draft.turn_left = '', 0
    if any(draft.routes[name].id > op.base for name in outcome.robots):
        refusals = min(old.refusals + 1, ops.ROBOTS_MAX)
        draft.routes[op.robot] = replace(old, refusals=refusals)
        if refusals >= TURN_AFTER:
            draft.turn, draft.turn_left = op.robot, TURN_LENGTH * refusals
    return outcome


def _progress(draft: RouteDraft, op: ops.ReportProgress, now: int) -> RouteStatus:
    in_conflict = []
    for report in op.reports:
        old = draft.routes.get(report.robot)
        if not old or old.id != report.route or report.reached > old.held or old.unconfirmed:
            continue
        reached, paused = max(old.reached, report.reached), old.paused and not report.onward
        route = replace(old, reached=reached, paused=paused, lost=False)
        if route != old:
            draft.routes[old.robot] = replace(route, reported_ms=now)
            in_conflict += [old.robot] if old.conflicts else []
    draft.drop_finished()
    draft.cut_back(in_conflict)
    return RouteStatus.DONE


def _absent(draft: RouteDraft, op: ops.LoseRobot | ops.ClearRobot) -> RouteStatus:
    old, manual = draft.routes.get(op.robot), op.robot in draft.manual
    if manual and isinstance(op, ops.ClearRobot) and (old is None or old.lost):
        draft.manual = tuple(each for each in draft.manual if each != op.robot)
        if old is None:
            return RouteStatus.DONE
    if old is None:
        return RouteStatus.UNKNOWN
    if isinstance(op, ops.LoseRobot):
        draft.routes[op.robot] = replace(old, lost=True, wanted=())
        draft.cut_back([op.robot])
    elif old.lost:
        draft.remove(op.robot)
        draft.cleared = draft.version
    else:
        return RouteStatus.NOT_LOST
    if draft.turn == op.robot:
        draft.turn, draft.turn_left = '', 0
    return RouteStatus.DONE


def _manual(draft: RouteDraft, op: ops.SetManual) -> RouteStatus:
    old, others = draft.routes.get(op.robot), set(draft.manual) - {op.robot}
    if op.manual == (op.robot in draft.manual):
        return RouteStatus.DONE
    if not op.manual and (old is None or old.lost):
        return RouteStatus.LOST
    if not op.robot or len(others) >= ops.ROBOTS_MAX:
        return RouteStatus.INVALID
    draft.manual = tuple(sorted({*others, op.robot} if op.manual else others))
    draft.cut_back([op.robot] if old else [])
    return RouteStatus.DONE


def _closure(draft: RouteDraft, op: ops.CloseFloor | ops.ReopenFloor, now: int) -> RouteStatus:
    if isinstance(op, ops.ReopenFloor):
        return RouteStatus.DONE if draft.closures.pop(op.name, None) else RouteStatus.UNKNOWN
    new = op.closure
    if not (new.name and in_range(new.a, new.b) and 0 <= op.duration_ms <= ops.DURATION_MAX):
        return RouteStatus.INVALID
    if not new.area and new.a == new.b:
        return RouteStatus.INVALID
    old = draft.closures.get(new.name)
    # Moving an area would reopen its floor.
    if old and (old.area, {old.a, old.b}) != (new.area, {new.a, new.b}):
        return RouteStatus.CONFLICT
    # Blocked edges must leave room for an operator's areas.
    same_kind = sum(closure.area == new.area for closure in draft.closures.values())
    if same_kind >= ops.CLOSURES_MAX // 2 and not old:
        return RouteStatus.FULL
    draft.closures[new.name] = replace(new, until_ms=op.duration_ms and now + op.duration_ms)
    routes = draft.routes.items()
    draft.cut_back([name for name, r in routes if enters(r, [draft.closures[new.name]])])
    return RouteStatus.DONE
