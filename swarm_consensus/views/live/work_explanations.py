"""Polls why tasks wait or were awarded; unlike their states, the explanations have no events."""

from __future__ import annotations

from dataclasses import replace
import math
import time

from rclpy.node import Node

from swarm_consensus.client import SwarmClient, TaskStatus, WorkerActivity, WorkExplanation
from swarm_consensus.features.tasks.client.explanations import TaskTexts, if_available
from swarm_consensus.views.values import TaskLine, WorkView

ANSWER_S = 5.0
# Pause between reads. A line has about 150 bytes, so they cost at most 3 kB/s.
POLL_S = 2.0
POLL_PER_LINE_S = 0.05
# Pause after a robot has not answered, as one of an older release never does.
RETRY_S = 10.0


class WorkExplanations:
    """
    The newest explanations of one robot; call its methods in the callbacks of a node.

    :ivar changed: whether `added_to` would add something new.
    """

    def __init__(self) -> None:
        self._texts = TaskTexts({})
        self._suspects: dict[str, str] = {}
        self._due_s = -math.inf
        self.changed = True

    def step(self, node: Node, client: SwarmClient, work: WorkView) -> None:
        """Start a read if it is due; none is needed once all tasks have ended."""
        if not work.tasks or work.tasks[0].ended:
            self._keep(TaskTexts({}), {})
        elif time.monotonic() >= self._due_s:
            self._due_s = math.inf
            assert node.executor is not None
            node.executor.create_task(self._read, client)

    async def _read(self, client: SwarmClient) -> None:
        async def ask(after: str) -> WorkExplanation:
            return await client.tasks.explain(after=after, timeout=ANSWER_S)

        page = await if_available(ask(''))
        found = list(page.tasks)
        while page.more and page.tasks:
            page = await if_available(ask(found[-1].task))
            found += page.tasks
        suspects = {x.robot: x.reason for x in page.workers if x.state == WorkerActivity.SUSPECT}
        self._keep(TaskTexts.of(found), suspects)
        pause_s = max(POLL_S, POLL_PER_LINE_S * (len(found) + len(page.workers)))
        self._due_s = time.monotonic() + (pause_s if page.status.answered else RETRY_S)

    def _keep(self, texts: TaskTexts, suspects: dict[str, str]) -> None:
        self.changed |= (texts, suspects) != (self._texts, self._suspects)
        self._texts, self._suspects = texts, suspects

    def added_to(self, work: WorkView) -> WorkView:
        """Return a snapshot with the explanations that fit its tasks."""
        self.changed = False
        tasks = tuple(map(self._explained, work.tasks)) if self._texts.by_task else work.tasks
        return replace(work, tasks=tasks, suspects=self._suspects)

    def _explained(self, line: TaskLine) -> TaskLine:
        why = self._texts.why(line.task, TaskStatus[line.status], line.robots)
        return replace(line, why=why) if why else line
