"""The services and topics of the rollout in consensus_node. A thread does the work on files."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
import threading
from typing import Any

import msgspec
from std_msgs.msg import String

from swarm_consensus import msg
from swarm_consensus.core.base.blobs import CHUNK_BYTES
from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.node.audit import audit_change
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.core.storage.turns import start_thread
from swarm_consensus.features.rollout import messages
from swarm_consensus.features.rollout.manifest import DIRECTORY
from swarm_consensus.features.rollout.protocol.values import (
    EndTrial,
    ModelChange,
    PushedFile,
    PushFile,
    RollBack,
)
from swarm_consensus.features.rollout.settings import RolloutSettings
from swarm_consensus.features.rollout.store import FileStore
from swarm_consensus.inference.pushed.offers import RunnerStatus
from swarm_consensus.srv import ChangeModel, ListModels

DEADLINE_S_MAX = 86_400.0
# Interval at which abandoned uploads, and chunks that arrived too late, are deleted.
SWEEP_S = 30.0


class RolloutServices(NodePart):
    """Serves `RolloutInterface`, whose publisher is `assignments`."""

    outputs = (messages.ChosenFiles,)

    def __init__(self, context: PartContext, assignments: Any) -> None:
        super().__init__(context)
        self._context = context
        self._models = context.config.of(RolloutSettings).models_by_node()
        self._pushed: dict[str, str] = {}
        # None until the runtime has opened the robot's directory.
        self._directory: Path | None = None
        self._store: FileStore | None = None
        self._sweeper: threading.Thread | None = None
        self._has_ended = threading.Event()
        self._lock = threading.Lock()
        self._assignments = assignments

    def begin(self, driver: Driver) -> None:
        """Prepare the thread, which starts with its first job."""
        super().begin(driver)
        self._thread = ThreadPoolExecutor(1, 'rollout')
        self._has_ended.clear()

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Assign the files of the last boot."""
        self._directory = folder / DIRECTORY
        if self._directory.exists():
            self._in_thread(partial(self._assign, None))
        return {}

    def end(self) -> None:
        """Join the threads."""
        self._has_ended.set()
        if self._sweeper is not None:
            self._sweeper.join()
            self._sweeper = None
        if self._store is not None:
            self._store.close()
        if self._driver is not None:
            self._thread.shutdown(cancel_futures=True)
        super().end()
        self._directory = None
        self._store = None

    def deliver(self, output: messages.ChosenFiles) -> None:
        """Pass the choice to the thread."""
        self._in_thread(partial(self._assign, output))

    def open_store(self) -> FileStore:
        """Return the store; raise ValueError while the node is inactive."""
        with self._lock:
            if self._directory is None:
                raise ValueError(INACTIVE)
            if self._store is None:
                models = set(self._models.values())
                self._store = FileStore(self._directory, models, self._context.disk)
                self._sweeper = start_thread('rollout sweep', self._sweep, self._context.failed)
            return self._store

    def _sweep(self) -> None:
        while not self._has_ended.wait(SWEEP_S):
            self._in_thread(self._collect)

    def _in_thread(self, job: Callable[[], object]) -> None:
        def run() -> None:
            try:
                job()
            except Exception as error:  # noqa: BLE001 -- it stops the node
                self._context.failed(error)

        self._thread.submit(run)

    def _assign(self, chosen: messages.ChosenFiles | None) -> None:
        """Provide the files of a choice, or with None of the saved one, and tell the nodes."""
        store = self.open_store()
        try:
            if chosen is None:
                store.load()
            else:
                store.choose(chosen)
            missing = store.missing()
        except InterruptedError:
            # The node is deactivated. Its next boot provides the files.
            return
        except (OSError, ValueError) as error:
            missing = messages.MissingFiles((), f'a pushed file cannot be stored: {error}')
            self._node.get_logger().warning(missing.problem)
        self._assignments.publish(String(data=msgspec.json.encode(store.assignments()).decode()))
        if (driver := self._driver) is not None:
            driver.put(missing)
        self._collect()

    def _collect(self, refused: PushedFile | None = None) -> None:
        """Delete what is unused, including the upload of a refused push."""
        store = self.open_store()
        try:
            if refused is not None:
                store.discard_upload(refused)
            store.collect()
        except InterruptedError:
            # The node is deactivated. Its next boot deletes the rest.
            return
        except OSError as error:
            self._node.get_logger().warning(f'an unused model file cannot be deleted: {error}')

    def on_status(self, message: String) -> None:
        """Handle a message on `model_status`."""
        try:
            status = msgspec.json.decode(message.data, type=RunnerStatus)
        except (msgspec.DecodeError, RecursionError) as error:
            text = f'ignoring a message on model_status: {error}'
            self._node.get_logger().warning(text, throttle_duration_sec=10.0)
            return
        if status.node in self._models and (driver := self._driver) is not None:
            self._pushed[status.node] = status.sha256 if status.revision else ''
            self._context.pushed_models[:] = sorted(filter(None, self._pushed.values()))
            driver.put(messages.RunnerUpdate(status))

    async def on_list(
        self, request: ListModels.Request, response: ListModels.Response
    ) -> ListModels.Response:
        """Serve `list_models`."""
        answer = await self._ask(messages.ModelListRequest)
        found = answer.listing if answer else messages.ModelListing(Status.REFUSED, INACTIVE)
        if not found.has_content:
            response.status = int(found.status)
            response.reason = found.reason
            return response
        return to_message(
            response,
            found,
            models=[to_message(msg.ModelChoice(), each) for each in found.models],
            runners=[to_message(msg.ModelRunner(), each) for each in found.runners],
        )

    async def on_change(
        self, request: ChangeModel.Request, response: ChangeModel.Response
    ) -> ChangeModel.Response:
        """Serve `change_model`."""
        own_answer = partial(messages.ModelChangeResponse, 0)
        try:
            if request.operation == request.UPLOAD:
                self._keep(bytes(request.data), request.leaves)
                return to_message(response, own_answer(Status.DECIDED, ''))
            operation = self._operation(request)
            if isinstance(operation, PushFile) and await self._needs_upload(operation.file):
                raise ValueError(messages.UPLOAD_INCOMPLETE)
        except (OSError, ValueError, msgspec.DecodeError, RecursionError) as error:
            return to_message(response, own_answer(Status.REFUSED, str(error)))
        timeout_ns = duration_ns(request.timeout)
        answer = await self._requests.change(
            lambda key: messages.ModelChangeRequest(key, operation, request.request_id, timeout_ns),
            own_answer,
        )
        if isinstance(operation, PushFile) and answer.status is Status.REFUSED and self._store:
            with suppress(RuntimeError):  # deactivated; the next boot deletes the upload
                self._in_thread(partial(self._collect, operation.file))
        arguments = {
            'operation': type(operation).__name__,
            'model': request.model,
            'revision': answer.revision,
        }
        audit_change(self._context, 'change_model', arguments, answer.status)
        return to_message(response, answer)

    def _keep(self, data: bytes, leaves: bool) -> None:
        if len(data) > messages.UPLOAD_CHUNKS_MAX * CHUNK_BYTES:
            raise ValueError(f'an upload has at most {messages.UPLOAD_CHUNKS_MAX} chunks')
        store = self.open_store()
        for start in range(0, len(data), CHUNK_BYTES):
            store.keep_uploaded(data[start : start + CHUNK_BYTES], is_leaf=leaves)

    def _operation(self, request: ChangeModel.Request) -> ModelChange:
        if request.operation == request.CANCEL:
            return EndTrial(request.model, 0, 'its trial was cancelled')
        if request.operation in (request.ROLL_BACK, request.RESET):
            return RollBack(request.model, request.operation == request.RESET)
        if request.operation != request.PUSH:
            raise ValueError(f'unknown operation {request.operation}')
        if not (0 <= request.time_max <= DEADLINE_S_MAX and 0 < request.deadline <= DEADLINE_S_MAX):
            raise ValueError(f'time_max and deadline must be from 0 to {DEADLINE_S_MAX:g} s')
        described = _read_description(request.description)
        deadline_s = request.deadline
        if described.has_default_deadline:
            rate = self._context.config.of(RolloutSettings).push_bytes_per_second
            deadline_s = messages.default_deadline_s(described.file, rate)
        return PushFile(
            request.model, described.file, request.time_max, deadline_s, described.holds
        )

    async def _needs_upload(self, file: PushedFile) -> bool:
        """Run `FileStore.prepare_upload` in the thread, since a file may have 16,000 chunks."""
        store = self.open_store()
        ended: YieldingFuture[Future[bool]] = YieldingFuture()
        try:
            job = self._thread.submit(store.prepare_upload, file)
        except RuntimeError:
            raise ValueError(INACTIVE) from None
        job.add_done_callback(partial(self._requests.call_in_order, ended.set_result))
        await ended
        if job.cancelled():
            raise ValueError(INACTIVE)
        return job.result()


def _read_description(text: str) -> messages.PushDescription:
    if 'file' in msgspec.json.decode(text, type=dict[str, msgspec.Raw]):
        return msgspec.json.decode(text, type=messages.PushDescription)
    return messages.PushDescription(msgspec.json.decode(text, type=PushedFile))
