"""Explains pages of tasks. The cost grows with tasks times robots, so it is spread over steps."""

from __future__ import annotations

from collections import deque

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.tasks.messages import (
    ExplainRequest,
    ExplainResponse,
    TasksRequest,
)
from swarm_consensus.features.fleet.tasks.protocol.explainer import WorkExplainer
from swarm_consensus.features.fleet.tasks.protocol.explanations import TaskExplanation
from swarm_consensus.features.fleet.tasks.protocol.itinerary import Itinerary
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.distances import distances_of
from swarm_consensus.features.fleet.tasks.runtime.explain import EXPLAIN_STEPS, explainer
from swarm_consensus.features.fleet.tasks.runtime.requests import read_tasks

# One step explains this many pairs of a task and a robot for a page.
STEP_PAIRS = 400
# If more pages are under way, the oldest is cut short, and says that more tasks follow.
PAGES_MAX = 8
# So is one that has taken this long, since its caller would time out.
PAGE_NS = SECOND


class _Page:
    """One request. Each task is explained by the state of the step that reaches it."""

    def __init__(self, core: Core, request: ExplainRequest, now_ns: int) -> None:
        self._core = core
        self._listed = read_tasks(
            core,
            TasksRequest(
                key=request.key,
                name=request.name,
                prefix=request.prefix,
                after=request.after,
                count_max=request.count_max,
            ),
        )
        self.deadline_ns = now_ns + PAGE_NS
        self.names_left = deque(each.name for each in self._listed.records)
        self._tasks: list[TaskExplanation] = []
        self._trips: list[Itinerary] = []
        self._work = explainer(core, now_ns)
        self._explain_some(self._work)

    def advance(self, now_ns: int) -> None:
        """Explain the next tasks."""
        work = explainer(self._core, now_ns)
        work.queue = self._work.queue
        self._work = work
        self._explain_some(work)

    def _explain_some(self, work: WorkExplainer) -> None:
        book = with_tasks(self._core.state).tasks
        count = min(len(self.names_left), 1 + STEP_PAIRS // (1 + len(work.workers)))
        with distances_of(self._core).limited(EXPLAIN_STEPS):
            for _ in range(count):
                name = self.names_left.popleft()
                if name in book.live:
                    self._tasks.append(work.explain(book.live[name]))
                if name in book.itineraries:
                    self._trips.append(book.itineraries[name])

    def response(self) -> ExplainResponse:
        """Return the explanations so far, and the states of all workers."""
        return ExplainResponse(
            key=self._listed.key,
            applied_index=self._listed.applied_index,
            tasks=tuple(self._tasks),
            workers=self._work.workers,
            more=self._listed.more or bool(self.names_left),
            itineraries=tuple(self._trips),
        )


class ExplainedPages:
    """The requests that are not answered yet."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._pages: deque[_Page] = deque()

    @property
    def busy(self) -> bool:
        """Whether `step` has work."""
        return bool(self._pages)

    def begin(self, request: ExplainRequest, now_ns: int, outputs: list[Output]) -> None:
        """Begin a page; a short one is answered at once."""
        page = _Page(self._core, request, now_ns)
        if not page.names_left:
            outputs.append(page.response())
            return
        self._pages.append(page)
        if len(self._pages) > PAGES_MAX:
            outputs.append(self._pages.popleft().response())

    def step(self, now_ns: int, outputs: list[Output]) -> None:
        """Continue the oldest page."""
        if self._pages:
            page = self._pages[0]
            page.advance(now_ns)
            if not page.names_left or now_ns >= page.deadline_ns:
                outputs.append(self._pages.popleft().response())
