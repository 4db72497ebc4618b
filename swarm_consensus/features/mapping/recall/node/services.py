"""
Recall in consensus_node: services `remember` and `recall`, and automatic memories.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
import time
from typing import Any, ClassVar

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.client.decision_watch.changes import TRACKED_SUBJECTS_MAX
from swarm_consensus.core.decide.policy.policy import Policies, Policy
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.patches.packet_marks import pause_marks_for
from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.features.mapping.recall.messages import (
    MemoryCheck,
    MemoryChecked,
    MemoryFetch,
    MemoryFetched,
    MemorySearch,
    MemorySearched,
    RecallRequest,
    RecallResponse,
    SketchSyncRequest,
    SketchUpdate,
)
from swarm_consensus.features.mapping.recall.node.convert import (
    fill_recall_response,
    memory_from_request,
    question_from_request,
)
from swarm_consensus.features.mapping.recall.protocol.messages import (
    NAME_MAX,
    TEXT_MAX,
    Memory,
    RecallReply,
)
from swarm_consensus.features.mapping.recall.protocol.plan import unknown_place
from swarm_consensus.features.mapping.recall.settings import KindRules, RecallSettings
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.sketcher import SketchChange
from swarm_consensus.features.mapping.recall.store.stems import word_stems
from swarm_consensus.features.mapping.recall.store.worker import (
    MemorySettings,
    MemoryWorker,
    StoredNote,
)
from swarm_consensus.msg import Decision, MissionState, TaskState
from swarm_consensus.srv import Recall, Remember

MemoryJob = MemorySearch | MemoryFetch | MemoryCheck
JobResult = MemorySearched | MemoryFetched | MemoryChecked

_TASKS = {
    TaskState.DONE: 'is done',
    TaskState.FAILED: 'has failed',
    TaskState.CANCELLED: 'was cancelled',
    TaskState.EXPIRED: 'has expired',
}
_MISSIONS = {
    MissionState.COMPLETED: 'is completed',
    MissionState.FAILED: 'has failed',
    MissionState.CANCELLED: 'was cancelled',
}

TIMEOUT_DEFAULT_NS = 2_000_000_000
# Maximum time that `remember` waits for peers to receive the updated sketch.
SYNC_NS = 1_000_000_000


def carry_out(job: MemoryJob, store: MemoryStore, now_ns: int) -> JobResult:
    """
    Run a job and return its result for the runtime.

    :raises MemoryStoreError: disk access failed.
    """
    if isinstance(job, MemorySearch):
        found = store.search(job.query, job.asker, now_ns)
        return MemorySearched(job.asker, RecallReply(job.number, store.by_words, found))
    if isinstance(job, MemoryFetch):
        memories = store.read(job.numbers, job.asker, now_ns, job.pictures)
        return MemoryFetched(job.asker, job.number, tuple(memories.items()))
    return MemoryChecked(job.number, store.overstated(job.text, job.claims))


def failure(job: MemoryJob) -> JobResult:
    """Return a job's result for an unreadable store; the robot then counts as silent."""
    if isinstance(job, MemorySearch):
        return MemorySearched(job.asker, RecallReply(job.number, False, (), failed=True))
    if isinstance(job, MemoryFetch):
        return MemoryFetched(job.asker, job.number, ())
    return MemoryChecked(job.number, ())


class DecisionMemories:
    """Converts decisions to memories; those without a unique event ID only when they change."""

    def __init__(self, policies: tuple[Policy, ...]) -> None:
        self._policies = Policies(policies)
        self._choices: OrderedDict[str, str] = OrderedDict()

    def __call__(self, message: Decision, time_ns: int) -> Memory | None:
        """Return the memory for a decision, or None if it is not worth storing."""
        if message.status != Status.DECIDED:
            return None
        subject, choice = message.subject, message.choice
        event = self._event(message)
        if not event and not self._changes_choice(message):
            return None
        confidence = min(1.0, max(0.0, message.confidence))
        text = f'{_words(subject)}: {_words(choice)}'
        return Memory(0, 'decision', text, time_ns, (), subject, event, confidence)

    def _event(self, message: Decision) -> str:
        """Return the ID that all robots give to a decision and to its returns, or ''."""
        if message.level == Level.FUSED:
            # Each robot reaches a fused decision at a different time.
            return ''
        policy = self._policies.find(message.subject)
        if policy is None or not policy.keep_ns or policy.name == message.subject:
            return f'decision/{message.subject}/{message.revision}'
        # The revisions of a forgotten instance restart.
        return f'decision/{message.subject}/index/{message.index}' if message.index else ''

    def _changes_choice(self, message: Decision) -> bool:
        before = self._choices.pop(message.subject, None)
        self._choices[message.subject] = message.choice
        if len(self._choices) > TRACKED_SUBJECTS_MAX:
            self._choices.popitem(last=False)
        has_stamp = bool(message.stamp.sec or message.stamp.nanosec)
        is_from_earlier_boot = message.level == Level.AGREED and not has_stamp
        return before != message.choice and not is_from_earlier_boot


def ended_task(message: TaskState, time_ns: int) -> Memory | None:
    """Return the memory for a finished task, or None if it is unfinished."""
    how = _TASKS.get(message.status)
    if how is None:
        return None
    by = f' by {", ".join(message.robots)}' if message.robots else ''
    text = f'task {message.task} {how}{by}' + (f': {message.reason}' if message.reason else '')
    event = f'task/{message.task}/{message.index}'
    return Memory(0, 'task', text, time_ns, (message.x, message.y), message.task, event)


def ended_mission(message: MissionState, time_ns: int) -> Memory | None:
    """Return the memory for a finished mission, or None if it is unfinished."""
    how = _MISSIONS.get(message.status)
    if how is None:
        return None
    text = f'mission {message.mission} ({_words(message.name)}) {how}'
    text += f': {message.reason}' if message.reason else ''
    event = f'mission/{message.mission}/{message.epoch}/{message.run}'
    return Memory(0, 'mission', text, time_ns, (), message.mission, event)


def makers(policies: tuple[Policy, ...] = ()) -> Mapping[str, Callable[[Any, int], Memory | None]]:
    """Return the message-to-memory converters, keyed by topic."""
    return {
        'decision': DecisionMemories(policies),
        'task_events': ended_task,
        'mission_events': ended_mission,
    }


def _words(name: str) -> str:
    return name.replace('_', ' ')


class MemoryServices(NodePart):
    """Node part for recall; created before the parts whose topics it taps."""

    outputs: ClassVar[tuple[type, ...]] = (MemorySearch, MemoryFetch, MemoryCheck)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        values = context.values
        config = context.config
        self._failed = context.failed
        self._disk = context.disk
        self._locations = context.locations
        given = config.of(RecallSettings)
        self._settings = MemorySettings(
            model=given.memory_model,
            rules={
                kind: KindRules.from_values(values, f'memory.{kind}.')
                for kind in given.memory_kinds
            },
            count_max=given.memory_count_max,
            peers=tuple(robot for robot in config.robots if robot != config.robot),
            bytes_max=given.memory_bytes_max,
        )
        self._worker: MemoryWorker | None = None
        for topic, make in makers(config.policies).items():
            name = self._node.resolve_topic_name(topic)
            context.taps.add(name, partial(self._note, make))
        context.remember.append(self._add)
        self._serve(Remember, 'remember', self._on_remember)
        self._serve(Recall, 'recall', self._on_recall, self._submit)

    # -- lifecycle --------------------------------------------------------------------------------

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Open the memory store, now that this robot has locked the directory."""
        warn = self._node.get_logger().warning
        self._worker = MemoryWorker(
            folder, self._settings, warn, self._publish_sketch, self._failed, self._disk
        )
        return {}

    def _publish_sketch(self, change: SketchChange) -> None:
        driver = self._driver
        if driver is not None:
            driver.put(SketchUpdate(*change))

    def end(self) -> None:
        """Flush pending writes and stop the thread."""
        super().end()
        worker, self._worker = self._worker, None
        if worker is not None:
            worker.close()

    # -- automatic memories ------------------------------------------------------------------------

    def _note(self, make: Callable[[Any, int], Memory | None], _: type, message: Any) -> None:
        memory = make(message, time.time_ns())
        if memory is not None:
            # Truncate names and reasons to the size that a memory can carry to other robots.
            text, about = memory.text[:TEXT_MAX], memory.about[:NAME_MAX]
            self._add(replace(memory, text=text, about=about, event=memory.event[-NAME_MAX:]))

    def _add(self, memory: Memory) -> None:
        worker = self._worker
        if worker is not None:
            worker.add(memory)

    # -- from the runtime, in its thread ----------------------------------------------------------

    def deliver(self, output: MemoryJob) -> None:
        """Look up the memories that a robot requested."""
        worker, driver = self._worker, self._driver
        if worker is None or driver is None:
            return
        worker.read(
            lambda store: carry_out(output, store, time.time_ns()),
            lambda result: driver.put(result or failure(output)),
        )

    # -- services ---------------------------------------------------------------------------------

    async def _on_remember(
        self, request: Remember.Request, response: Remember.Response
    ) -> Remember.Response:
        response.status = int(Status.REFUSED)
        worker = self._worker
        if worker is None:
            response.reason = INACTIVE
            return response
        try:
            memory = memory_from_request(request, time.time_ns())
        except ValueError as error:
            response.reason = str(error)
            return response
        written: YieldingFuture[StoredNote | str] = YieldingFuture()
        worker.add(memory, lambda result: self._requests.call_in_order(written.set_result, result))
        result = await written
        if not isinstance(result, StoredNote):
            response.reason = result or INACTIVE
        else:
            # Sync the sketch so that a subsequent query on another robot finds this memory.
            await self._ask(lambda key: SketchSyncRequest(key, SYNC_NS))
            response.status, response.reason = int(Status.DECIDED), result.warning
        return response

    def _completed(self, request: RecallRequest) -> RecallRequest:
        """Return the request with its location, its word stems and the default timeout."""
        question = request.question
        if at := next((each for each in self._locations if each.name == question.near), None):
            query = replace(question.query, near=(at.x, at.y, question.within_m))
            question = replace(question, query=query, near='')
        stems = word_stems(question.query.text)
        timeout_ns = request.timeout_ns or TIMEOUT_DEFAULT_NS
        return RecallRequest(request.key, replace(question, stems=stems), timeout_ns)

    def _hinted(self, request: RecallRequest, answer: RecallResponse) -> RecallResponse:
        """Add the nearest name of a location to the refusal of an unknown `near`."""
        near = request.question.near
        if answer.reason != unknown_place(near):
            return answer
        names = [each.name for each in self._locations]
        return replace(answer, reason=answer.reason + did_you_mean(near, names))

    def _submit(self, request: RecallRequest, respond: Callable[[RecallResponse], None]) -> None:
        """Serve `recall` on the local channel."""
        self._requests.submit(self._completed(request), lambda x: respond(self._hinted(request, x)))

    async def _on_recall(
        self, request: Recall.Request, response: Recall.Response
    ) -> Recall.Response:
        try:
            question = question_from_request(request)
        except ValueError as error:
            answer = RecallResponse(0, Status.REFUSED, str(error))
        else:
            asked = self._completed(RecallRequest(0, question, duration_ns(request.timeout)))
            answer = await self._ask(lambda key: replace(asked, key=key))
            answer = answer and self._hinted(asked, answer)
        fill_recall_response(response, answer or RecallResponse(0, Status.REFUSED, INACTIVE))
        pause_marks_for(sum(len(memory.picture) for memory in response.memories))
        return response
