"""
Safe-interval path planning (Phillips and Likhachev 2011), with a cost for turns.

A state is a node together with one of its gaps, the safe intervals in the timetable. The search
has two phases. The greedy phase is a weighted A* that expands each state once. If it finds nothing,
the exact phase expands states again for earlier arrivals, in the order of time.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Container, Mapping, Sequence
import heapq
import math

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import OrderedValue, replace, value
from swarm_consensus.features.fleet.routes.protocol.planner_floor import QueryGraph
from swarm_consensus.features.fleet.routes.protocol.planner_graph import GraphLink, Part
from swarm_consensus.features.fleet.routes.protocol.planner_times import (
    FOREVER_MS,
    Interval,
    Timetable,
    drive_time_ms,
)

# The cost of a right angle.
_TURN_COST_MS = 1000
# The further cost of turning back, which is a turn of more than 120 degrees.
_REVERSAL_COST_MS = 1500
_REVERSAL_COSINE = -0.5
# The cost of each ms of driving. It costs more than waiting, since it takes floor from others.
_DRIVING_COST = 0.1
# The further cost of each ms beside a location, where a robot keeps the next one from its work.
_AT_LOCATION_COST = 1.0

# The greed is the extra weight of the remaining way. It doubles after each round of states until
# it passes its limit, so a search in dense traffic gives up the best route for a quick answer.
_GREED_AT_START = 2 * _DRIVING_COST
_GREED_LIMIT = 10
_STATES_PER_ROUND = 120

# All searches of one `IntervalSearch` share this limit.
_STATES_MAX = 30_000
_STATES_PER_PAUSE = 4


@value
class Visit:
    """
    An arrival at a node, in a gap that lasts until `until_ms`.

    :param cost_ms: the cost of the driving, the turns and the time beside locations so far.
    :param link: the link by which the robot arrived, which gives its heading.
    :param parent: the visit before; None for the start of a search.
    """

    node: int
    time_ms: int
    until_ms: int
    cost_ms: float = 0.0
    link: GraphLink | None = None
    parent: Visit | None = None

    def trail(self) -> list[Visit]:
        """Return the visits of a search after its start, up to this one."""
        trail = []
        visit = self
        while visit.parent is not None:
            trail.append(visit)
            visit = visit.parent
        return trail[::-1]


class _Queued(OrderedValue):
    """An entry of the priority queue. Entries compare field by field, and the least is next."""

    rank: float
    # This falls with each entry, so the newest wins a tie and visits are never compared.
    tie_break: int
    remaining_ms: float
    visit: Visit


class _Frontier:
    """
    The visits that one search has yet to expand, and the states that it has expanded.

    :param remaining_mm: the distance from each node to the target.
    :param windows: the intervals in which the robot may arrive at the target, in order.
    """

    def __init__(
        self,
        start: Visit,
        remaining_mm: Sequence[float],
        windows: Sequence[Interval],
        speed_mm_per_s: int,
    ) -> None:
        self.remaining_mm = remaining_mm
        self._ms_per_mm = MS_PER_S / speed_mm_per_s
        self._window_starts_ms = [start_ms for start_ms, _ in windows]
        self._window_ends_ms = [end_ms for _, end_ms in windows]
        self._queue = [_Queued(rank=0.0, tie_break=0, remaining_ms=0.0, visit=start)]
        self._tie_break = 0
        # The arrival with which each state was expanded, by its node and the end of its gap.
        self.expanded_ms: dict[tuple[int, int], int] = {}
        self._expansions = 0
        self._greed = _GREED_AT_START
        self._is_exact = False
        # Earlier arrivals in expanded states, which the greedy phase leaves to the exact phase.
        self._postponed: list[Visit] = []

    def push(self, visit: Visit) -> None:
        """Queue a visit, unless it is too late for every window."""
        remaining_ms = self.remaining_mm[visit.node] * self._ms_per_mm
        earliest_ms = visit.time_ms + remaining_ms
        window = bisect_left(self._window_ends_ms, earliest_ms)
        if window == len(self._window_ends_ms):
            return
        rank: float
        if self._is_exact:
            rank = visit.time_ms
        else:
            arrival_ms = max(earliest_ms, self._window_starts_ms[window])
            rank = arrival_ms + visit.cost_ms + self._greed * remaining_ms
        self._tie_break -= 1
        heapq.heappush(self._queue, _Queued(rank, self._tie_break, remaining_ms, visit))

    def pop(self) -> Visit | None:
        """Return the best visit that is worth expanding, or None if there is none."""
        while True:
            if not self._queue:
                self._begin_exact_phase()
                if not self._queue:
                    return None
            visit = heapq.heappop(self._queue).visit
            expanded_ms = self.expanded_ms.get((visit.node, visit.until_ms))
            if expanded_ms is None:
                return visit
            if visit.time_ms < expanded_ms:
                if self._is_exact:
                    return visit
                self._postponed.append(visit)

    def mark_expanded(self, visit: Visit) -> None:
        """Record the expansion of a visit, and get greedier at the end of a round."""
        self.expanded_ms[visit.node, visit.until_ms] = visit.time_ms
        self._expansions += 1
        round_is_over = self._expansions % _STATES_PER_ROUND == 0
        if round_is_over and self._greed < _GREED_LIMIT and not self._is_exact:
            self._double_greed()

    def _double_greed(self) -> None:
        # Each rank contains the present greed once already.
        for entry in self._queue:
            entry.rank += self._greed * entry.remaining_ms
        heapq.heapify(self._queue)
        self._greed *= 2

    def _begin_exact_phase(self) -> None:
        """Queue the postponed visits: an earlier but costlier one may alone fit into a gap."""
        self._is_exact = True
        while self._postponed:
            self.push(self._postponed.pop())


class IntervalSearch:
    """
    The searches of one plan.

    :param closed: the parts that are closed, and for each whether a robot on closed floor may
        leave over it.
    :param at_locations: the nodes on which a robot excludes a location.
    :ivar states_left: how many more states the searches may expand.
    """

    def __init__(
        self,
        *,
        graph: QueryGraph,
        timetable: Timetable,
        closed: Mapping[Part, bool],
        at_locations: Container[int],
        speed_mm_per_s: int,
        pause: Callable[[], None],
    ) -> None:
        self._graph = graph
        self._timetable = timetable
        self._closed = closed
        self._at_locations = at_locations
        self._speed_mm_per_s = speed_mm_per_s
        self._pause = pause
        self.states_left = _STATES_MAX

    def reach(
        self,
        start: Visit,
        goal: int,
        remaining_mm: Sequence[float],
        *,
        work_ms: int,
        after_ms: int,
        latest_ms: int,
    ) -> Visit | None:
        """
        Return an arrival at the goal that leaves time for the work.

        :param after_ms: only gaps that last beyond this time count.
        :param latest_ms: the search drops paths that cannot arrive by this time.
        """
        windows = []
        for opens_ms, closes_ms in self._timetable.gaps(self._graph.parts[goal]):
            last_arrival_ms = min(closes_ms - work_ms, latest_ms)
            if closes_ms > after_ms and opens_ms <= last_arrival_ms:
                windows.append((opens_ms, last_arrival_ms))

        def is_goal(visit: Visit) -> bool:
            return (
                visit.node == goal
                and visit.until_ms > after_ms
                and visit.time_ms + work_ms <= visit.until_ms
            )

        return self._search(start, remaining_mm, windows, is_goal)

    def park(
        self, start: Visit, ends: Sequence[int], remaining_mm: Sequence[float]
    ) -> Visit | None:
        """Return an arrival at one of the ends that no other route passes afterwards."""
        nodes = set(ends)

        def is_goal(visit: Visit) -> bool:
            return visit.until_ms == FOREVER_MS and visit.node in nodes

        return self._search(start, remaining_mm, [(0, FOREVER_MS)], is_goal)

    def _search(
        self,
        start: Visit,
        remaining_mm: Sequence[float],
        windows: Sequence[Interval],
        is_goal: Callable[[Visit], bool],
    ) -> Visit | None:
        """Pop the best visit, test it for the goal, and push its successors, until one passes."""
        frontier = _Frontier(start, remaining_mm, windows, self._speed_mm_per_s)
        while self.states_left > 0:
            visit = frontier.pop()
            if visit is None:
                return None
            # Most queued visits are never popped, so the gaps of their edges are checked only now.
            if visit is not start:
                arrival_ms = self._arrival_over_edge_ms(visit)
                if arrival_ms is None:
                    continue
                if arrival_ms > visit.time_ms:
                    frontier.push(self._delayed(visit, arrival_ms))
                    continue
            if is_goal(visit):
                return visit
            frontier.mark_expanded(visit)
            self.states_left -= 1
            if self.states_left % _STATES_PER_PAUSE == 0:
                self._pause()
            for successor in self._successors(visit, frontier):
                frontier.push(successor)
        return None

    def _delayed(self, visit: Visit, arrival_ms: int) -> Visit:
        """Return a later visit, for which the robot waits on the node before."""
        assert visit.parent is not None
        wait_cost_ms = self._cost_per_ms(visit.parent.node) * (arrival_ms - visit.time_ms)
        return replace(visit, time_ms=arrival_ms, cost_ms=visit.cost_ms + wait_cost_ms)

    def _cost_per_ms(self, node: int) -> float:
        """Return the cost of the time from the arrival at a node to that at the next."""
        return _AT_LOCATION_COST if node in self._at_locations else 0.0

    def _successors(self, visit: Visit, frontier: _Frontier) -> list[Visit]:
        """Return the earliest arrival in each gap of each neighbour, as if the edges were free."""
        successors = []
        cost_per_ms = self._cost_per_ms(visit.node)
        for link in self._open_links(visit):
            node = link.node
            if frontier.remaining_mm[node] == math.inf:
                continue
            drive_ms = drive_time_ms(link.length_mm, self._speed_mm_per_s, link.lane)
            for opens_ms, closes_ms in self._timetable.gaps(self._graph.parts[node]):
                arrival_ms = max(visit.time_ms, opens_ms) + drive_ms
                # A robot occupies the node that it leaves until it arrives at the next.
                if arrival_ms > visit.until_ms:
                    break
                if arrival_ms > closes_ms:
                    continue
                if arrival_ms < frontier.expanded_ms.get((node, closes_ms), math.inf):
                    cost_ms = _add_edge_cost(visit, link, drive_ms)
                    cost_ms += cost_per_ms * (arrival_ms - visit.time_ms)
                    # Keywords would slow down the planner's most frequent call.
                    successors.append(Visit(node, arrival_ms, closes_ms, cost_ms, link, visit))
        return successors

    def _open_links(self, visit: Visit) -> Sequence[GraphLink]:
        """Return the links from a visit that are not closed. A robot may leave closed floor."""
        links = self._graph.links[visit.node]
        closed = self._closed
        if not closed:
            return links
        came_over = self._graph.parts[visit.node] if visit.link is None else visit.link.part
        if came_over in closed:
            return [link for link in links if link.part not in closed or closed[link.part]]
        return [link for link in links if link.part not in closed]

    def _arrival_over_edge_ms(self, visit: Visit) -> int | None:
        """Return the first arrival from the time of a visit that the gaps of its edge allow."""
        assert visit.link is not None and visit.parent is not None
        drive_ms = drive_time_ms(visit.link.length_mm, self._speed_mm_per_s, visit.link.lane)
        for opens_ms, closes_ms in self._timetable.gaps(visit.link.part):
            arrival_ms = max(visit.time_ms, opens_ms + drive_ms)
            if arrival_ms <= closes_ms:
                both_nodes_free_ms = min(visit.until_ms, visit.parent.until_ms)
                return arrival_ms if arrival_ms <= both_nodes_free_ms else None
        return None


def _add_edge_cost(visit: Visit, link: GraphLink, drive_ms: int) -> float:
    """Return the cost of a visit plus that of turning onto a link and driving along it."""
    cost_ms = visit.cost_ms + (_DRIVING_COST + link.lane.surcharge) * drive_ms
    heading = visit.link
    if heading is None:
        return cost_ms
    cosine = link.dx * heading.dx + link.dy * heading.dy
    cost_ms += _TURN_COST_MS * (1 - cosine)
    if cosine < _REVERSAL_COSINE:
        cost_ms += _REVERSAL_COST_MS
    return cost_ms
