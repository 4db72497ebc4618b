"""Polls why tasks wait or were awarded; unlike their states, the explanations have no events."""

from __future__ import annotations

from dataclasses import replace
import math
import time

from rclpy.node import Node

from swarm_consensus.client import (
    Status,
    SwarmClient,
    SwarmClientError,
    TaskStatus,
    WorkerActivity,
    WorkExplanation,
)
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.client.explanations import TaskTexts, if_available
from swarm_consensus.features.fleet.tasks.protocol.explanations import TaskCause, TaskExplanation
from swarm_consensus.features.fleet.tasks.protocol.itinerary import Itinerary
from swarm_consensus.views.values import TaskLine, WorkView
from swarm_consensus.views.work import with_itinerary

ANSWER_S = 5.0
# Pause between reads. A line has about 150 bytes, so they cost at most 3 kB/s.
POLL_S = 2.0
POLL_PER_LINE_S = 0.05
# Pause after a robot has not answered.
RETRY_S = 10.0
# Pause after the locations could not be read.
LOCATIONS_RETRY_S = 60.0


class WorkExplanations:
    """
    One robot's explanations and locations; call its methods in the callbacks of a node.

    :ivar changed: whether `added_to` would add something new.
    :ivar has_site: whether the robot has a site; None until it has answered.
    """

    def __init__(self) -> None:
        self._texts = TaskTexts({})
        self._suspects: dict[str, str] = {}
        # Robots send no itineraries for ended tasks, so the last ones are kept for their places.
        self._itineraries: dict[str, Itinerary] = {}
        self._locations: tuple[Location, ...] = ()
        self._due_s = -math.inf
        self._locations_due_s = -math.inf
        self._locations_digest = 0
        self.changed = True
        self.has_site: bool | None = None

    def restarted(self) -> None:
        """Read the locations again, because the robot may have another site now."""
        self._locations_due_s = -math.inf

    def step(self, node: Node, client: SwarmClient, work: WorkView) -> None:
        """Start a read if it is due; none is needed once all tasks have ended."""
        assert node.executor is not None
        if (fleet := work.fleet.listing) and fleet.locations_digest != self._locations_digest:
            self._locations_digest = fleet.locations_digest
            self._locations_due_s = -math.inf
        if time.monotonic() >= self._locations_due_s:
            self._locations_due_s = time.monotonic() + LOCATIONS_RETRY_S
            node.executor.create_task(self._read_locations, client)
        if not work.tasks or work.tasks[0].ended:
            self._keep(TaskTexts({}), {})
        elif time.monotonic() >= self._due_s:
            self._due_s = math.inf
            node.executor.create_task(self._read, client)

    async def _read_locations(self, client: SwarmClient) -> None:
        try:
            found = await client.site.locations(timeout=ANSWER_S)
        except SwarmClientError:
            # The cause also shows in the list of tasks.
            return
        # A robot without a site refuses.
        if found.status in (Status.DECIDED, Status.REFUSED):
            locations = found.locations if found else ()
            self.changed |= locations != self._locations
            self._locations = locations
            self._locations_due_s = math.inf
            self.has_site = found.status is Status.DECIDED

    async def _read(self, client: SwarmClient) -> None:
        async def ask(after: str) -> WorkExplanation:
            return await client.tasks.explain(after=after, timeout=ANSWER_S)

        found: list[TaskExplanation] = []
        itineraries: list[Itinerary] = []
        while page := await if_available(ask(found[-1].task if found else '')):
            found += page.tasks
            itineraries += page.itineraries
            if not (page.more and page.tasks):
                break
        workers = page.workers if page else ()
        live = {each.task for each in found}
        kept = {name: each for name, each in self._itineraries.items() if name not in live}
        kept |= {each.task: each for each in itineraries}
        self.changed |= kept != self._itineraries
        self._itineraries = kept
        suspects = {x.robot: x.reason for x in workers if x.state == WorkerActivity.SUSPECT}
        self._keep(TaskTexts.of(found), suspects)
        pause_s = max(POLL_S, POLL_PER_LINE_S * (len(found) + len(workers)))
        self._due_s = time.monotonic() + (pause_s if page.status.answered else RETRY_S)

    def _keep(self, texts: TaskTexts, suspects: dict[str, str]) -> None:
        self.changed |= (texts, suspects) != (self._texts, self._suspects)
        self._texts = texts
        self._suspects = suspects

    def added_to(self, work: WorkView) -> WorkView:
        """Return a snapshot with the explanations that fit its tasks."""
        self.changed = False
        tasks = work.tasks
        if self._texts.by_task or self._itineraries:
            known = self._itineraries
            self._itineraries = {x.task: known[x.task] for x in tasks if x.task in known}
            tasks = tuple(map(self._explained, tasks))
        return replace(work, tasks=tasks, suspects=self._suspects, locations=self._locations)

    def _explained(self, line: TaskLine) -> TaskLine:
        current = line.task in self._texts.by_task and not line.ended
        line = with_itinerary(line, self._itineraries.get(line.task), current)
        why = self._texts.why(line.task, TaskStatus[line.status], line.robots)
        award = self._texts.by_task.get(line.task)
        if why and award and award.code == TaskCause.AWARDED and award.distance >= 0:
            why = _award_words(award)
        return replace(line, why=why) if why else line


def _award_words(award: TaskExplanation) -> str:
    """Say why a robot got a task, without the bids, which mean nothing to an operator."""
    text = f'{", ".join(award.robots)} was the best choice, {award.distance:.1f} m away'
    if award.runner_up:
        return f'{text}; the next best was {award.runner_up}'
    return f'{text}; no other robot offered to do it'
