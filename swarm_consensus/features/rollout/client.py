"""The rollout in the Python clients: `client.rollout`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.answers import Outcome
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.given import checked_text, octets
from swarm_consensus.core.client.limits import Measure, measure_request_id, measure_text
from swarm_consensus.core.client.loops import Deadline, Loop
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, coroutine_twin
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.core.settings.size_limits import VALUE
from swarm_consensus.features.rollout.messages import ModelListing
from swarm_consensus.srv import ChangeModel, ListModels

POLL_S = 0.5
# The robots report within about two seconds of the first listing.
REPORTS_S = 10.0
_Request = ChangeModel.Request


@value
class RolloutOutcome(Outcome):
    """Result of a change. DECIDED means that `revision` is in force; robots may still load it."""

    status: Status
    reason: str
    revision: int = 0


@value
class PushProgress:
    """The progress of a push: the uploaded share from 0 to 1, and then the robots' reports."""

    uploaded: float
    listing: ModelListing | None = None


class RolloutMethods(ClientMethods):
    """Replace the model files of running robots (docs/rollout.md)."""

    def list(self, *, timeout: float = 5.0) -> PollingFuture[ModelListing]:
        """Read which file each node runs. The first call waits up to 10 s for the reports."""
        return self._run_coroutine(_reported, timeout)

    def push(
        self,
        model: str,
        file: str | Path,
        *,
        labels: Sequence[str] = (),
        settings: Mapping[str, object] | None = None,
        time_max: float = 0.0,
        deadline: float = 1800.0,
        timeout: float = 30.0,
        on_progress: Callable[[PushProgress], object] | None = None,
    ) -> PollingFuture[RolloutOutcome]:
        """
        Upload an ONNX file, and wait until the robots have tried it and the swarm has decided.

        Cancelling the call does not end the trial. The same call again waits for it.

        :param labels: by default those that the file records, or else those in use.
        :param settings: parameters of inference_node that differ from swarm.yaml for this file.
        :param time_max: seconds per image; 0 for twice the present time, and at least 0.1 s.
        :param deadline: seconds in which the robots must have tried it.
        :param timeout: of each request, in s.
        :raises ValueError: when awaited, if the file or a setting is invalid.
        """
        push = _Push(
            model=checked_text(model),
            path=Path(file),
            labels=[checked_text(each) for each in labels],
            settings=settings or {},
            time_max_s=float(time_max),
            deadline_s=float(deadline),
            timeout_s=timeout,
            on_progress=on_progress or (lambda progress: None),
        )
        return self._run_coroutine(push.run)

    def cancel(self, model: str, *, timeout: float = 5.0) -> PollingFuture[RolloutOutcome]:
        """End the trial of a pushed file without adopting it."""
        return self._change(_Request.CANCEL, model, timeout)

    def roll_back(
        self, model: str, *, to_original: bool = False, timeout: float = 5.0, request_id: str = ''
    ) -> PollingFuture[RolloutOutcome]:
        """Return to the file before the last change, or to that of swarm.yaml, without a trial."""
        operation = _Request.RESET if to_original else _Request.ROLL_BACK
        return self._change(operation, model, timeout, request_id)

    def _list(self, timeout: float) -> PollingFuture[ModelListing]:
        return self._connection.ask(
            ListModels,
            'list_models',
            ListModels.Request(),
            convert=partial(from_message, ModelListing),
            otherwise=lambda why: ModelListing(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
            optional=True,
        )

    def _change(
        self, /, operation: int, model: str, timeout: float, request_id: str = '', **fields: Any
    ) -> PollingFuture[RolloutOutcome]:
        request_id = self._connection.request_id(request_id)
        return self._connection.ask(
            ChangeModel,
            'change_model',
            _Request(
                operation=operation, model=checked_text(model), request_id=request_id, **fields
            ),
            measure=_measure,
            convert=partial(from_message, RolloutOutcome),
            otherwise=lambda why: RolloutOutcome(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
            # Only one robot has the upload.
            retry=Resend.SAME_ROBOT,
            optional=True,
        )


class AsyncioRolloutMethods(Twin):
    """`RolloutMethods` for asyncio programs."""

    list = coroutine_twin(RolloutMethods.list)
    push = coroutine_twin(RolloutMethods.push)
    cancel = awaited(RolloutMethods.cancel)
    roll_back = awaited(RolloutMethods.roll_back)
    _list = awaited(RolloutMethods._list)
    _change = awaited(RolloutMethods._change)


async def _reported(calls: Any, loop: Loop, timeout_s: float) -> ModelListing:
    deadline = Deadline(REPORTS_S)
    while True:
        found: ModelListing = await calls._list(timeout_s)
        silent = {each.robot for each in found.runners if not each.sha256}
        awaited_robots = silent.union(found.unreported).difference(found.away)
        if not (awaited_robots and found.status.answered and deadline.remaining_s):
            return found
        await loop.sleep(POLL_S)


@dataclass(frozen=True, kw_only=True)
class _Push:
    """The steps of `RolloutMethods.push`."""

    model: str
    path: Path
    labels: Sequence[str]
    settings: Mapping[str, object]
    time_max_s: float
    deadline_s: float
    timeout_s: float
    on_progress: Callable[[PushProgress], object]

    async def run(self, calls: Any, loop: Loop) -> RolloutOutcome:
        found = await _reported(calls, loop, self.timeout_s)
        if not found.status.answered:
            return RolloutOutcome(found.status, found.reason)
        runners = [each for each in found.runners if each.model == self.model]
        if not runners:
            known = ', '.join(sorted({each.model for each in found.runners})) or 'none'
            return RolloutOutcome(
                Status.REFUSED, f'no robot reports this model; there are: {known}'
            )
        begun = await self._begin(calls, detects=not any(each.subject for each in runners))
        return await self._decision(calls, loop, begun.revision) if begun.done else begun

    async def _begin(self, calls: Any, *, detects: bool) -> RolloutOutcome:
        # Imported late, because it needs onnx.
        from swarm_consensus.features.rollout.bundle import read_bundle

        file, uploads = read_bundle(self.path, self.labels, self.settings, detects=detects)
        change = partial(calls._change, model=self.model, timeout=self.timeout_s)
        for number, (data, leaves) in enumerate(uploads, 1):
            outcome = await change(_Request.UPLOAD, data=octets(data), leaves=leaves)
            if not outcome.done:
                return RolloutOutcome(Status.REFUSED, f'the upload has failed: {outcome.reason}')
            self.on_progress(PushProgress(number / len(uploads)))
        description = msgspec.json.encode(file).decode()
        begun: RolloutOutcome = await change(
            _Request.PUSH,
            description=description,
            time_max=self.time_max_s,
            deadline=self.deadline_s,
        )
        return begun

    async def _decision(self, calls: Any, loop: Loop, revision: int) -> RolloutOutcome:
        deadline = Deadline(self.deadline_s + self.timeout_s)
        while deadline.remaining_s:
            found = await calls._list(self.timeout_s)
            self.on_progress(PushProgress(1.0, found))
            choice = found.choice(self.model)
            if choice.revision == revision:
                return RolloutOutcome(Status.DECIDED, '', revision)
            if choice.candidate == revision and not choice.on_trial:
                return RolloutOutcome(
                    Status.REFUSED, choice.refusal or 'it was rolled back', revision
                )
            if choice.candidate > revision:
                break
            await loop.sleep(POLL_S)
        return RolloutOutcome(
            Status.UNKNOWN, 'its decision was not seen; list the models', revision
        )


def _measure(request: ChangeModel.Request) -> Iterator[Measure]:
    yield measure_text('the name of the model', request.model, TEXT_CHARACTERS_MAX)
    yield 'the content', len(request.data) + len(request.description), VALUE
    yield measure_request_id(request)
