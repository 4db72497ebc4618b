"""The rollout in the Python clients: `client.rollout`."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.given import checked_text, octets
from swarm_consensus.core.client.limits import Measure, measure_request_id, measure_text
from swarm_consensus.core.client.loops import Deadline, Loop
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, coroutine_twin
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.core.settings.size_limits import VALUE
from swarm_consensus.features.rollout.agreement import disagreement
from swarm_consensus.features.rollout.messages import (
    ON_TRIAL,
    TRIAL_S,
    UPLOAD_INCOMPLETE,
    ModelListing,
    PushDescription,
    default_deadline_s,
)
from swarm_consensus.features.rollout.protocol.values import ModelRunner, PushedFile
from swarm_consensus.features.rollout.settings import BYTES_PER_SECOND
from swarm_consensus.srv import ChangeModel, ListModels

if TYPE_CHECKING:
    from swarm_consensus.features.rollout.bundle import ModelBundle

POLL_S = 0.5
# The robots report within about two seconds of the first listing.
REPORTS_S = 10.0
# A push ends once its robot has not answered for this long.
SILENT_S = 10.0
_NOT_SEEN = 'its decision was not seen; list the models'
_Request = ChangeModel.Request


@value
class RolloutOutcome(Outcome):
    """
    Result of a change. DECIDED means that `revision` is in force; robots may still load it.

    :param warning: of a push, if the adopted file disagrees with the old one on most live images.
    """

    status: Status
    reason: str
    revision: int = 0
    warning: str = ''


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
        deadline: float | None = None,
        timeout: float = 30.0,
        on_progress: Callable[[PushProgress], object] | None = None,
        accept_disagreement: bool = False,
        refuse_disagreement: bool = False,
        confirm: Callable[[str], Awaitable[bool]] | None = None,
    ) -> PollingFuture[RolloutOutcome]:
        """
        Upload an ONNX model, and wait until the robots have tried it and the swarm has decided.

        Cancelling the call does not end the trial. The same call again waits for it.

        :param labels: by default those that the file records, or else those in use.
        :param settings: parameters of inference_node that differ from swarm.yaml for this file.
        :param time_max: seconds per image; 0 for twice the present time, and at least 0.1 s.
        :param deadline: seconds in which the robots must have tried it; by default 1800, and
            above 64 MiB an hour plus twice the time of the transfer.
        :param timeout: of each request, in s.
        :param accept_disagreement: adopt a file with the same labels that disagrees with the
            running one on most live images. By default it is refused.
        :param refuse_disagreement: refuse such a file, whatever the other arguments say.
        :param confirm: awaited with the warning about such a file; returns whether to adopt it.
        :raises ValueError: when awaited, if the file or a setting is invalid.
        :raises TypeError: `labels` is one string, such as the name of a file.
        """
        if isinstance(labels, str) and labels:
            raise TypeError(f'labels is {labels!r}, but must be a list of labels')
        push = _Push(
            model=checked_text(model),
            path=Path(file),
            labels=[checked_text(each) for each in labels],
            settings=settings or {},
            time_max_s=float(time_max),
            deadline_s=None if deadline is None else float(deadline),
            timeout_s=timeout,
            on_progress=on_progress or (lambda progress: None),
            holds=refuse_disagreement or not accept_disagreement,
            confirm=None if refuse_disagreement else confirm,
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
        return self._connection.read(
            ListModels, 'list_models', ListModels.Request(), ModelListing, timeout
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
        if not found:
            return found
        silent = {each.robot for each in found.runners if not each.sha256}
        awaited_robots = silent.union(found.unreported).difference(found.away)
        if not (awaited_robots and deadline.remaining_s):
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
    deadline_s: float | None
    timeout_s: float
    on_progress: Callable[[PushProgress], object]
    holds: bool
    confirm: Callable[[str], Awaitable[bool]] | None

    async def run(self, calls: Any, loop: Loop) -> RolloutOutcome:
        # Imported late, because it needs numpy.
        from swarm_consensus.features.rollout.bundle import ModelBundle

        found = await self._listing_after_switch(calls, loop)
        if not found.status.answered:
            return RolloutOutcome(found.status, found.reason)
        runners = [each for each in found.runners if each.model == self.model]
        if not runners:
            known = ', '.join(sorted({each.model for each in found.runners})) or 'none'
            return RolloutOutcome(
                Status.REFUSED, f'no robot reports this model; there are: {known}'
            )
        detects = not any(each.subject for each in runners)
        bundle = ModelBundle(self.path, self.labels, self.settings, detects=detects)
        blobs = []
        for blob in bundle.blobs():
            blobs.append(blob)
            await loop.sleep(0.0)
        file = bundle.describe(blobs)
        begun = await self._begin(calls, bundle, file, holds=self.holds)
        if begun.reason == ON_TRIAL and self._awaits_confirmation(found):
            # The robot or the program that was to answer may be gone.
            await calls._change(_Request.CANCEL, self.model, self.timeout_s)
            begun = await self._begin(calls, bundle, file, holds=self.holds)
        if not begun.done:
            return begun
        if begun.revision == found.choice(self.model).revision:
            # The file was in force already, so its verdicts are old.
            return begun
        outcome = await self._decision(calls, loop, file, begun.revision, holds=self.holds)
        if outcome.status is Status.UNKNOWN and outcome.warning:
            return await self._resolve(calls, loop, bundle, file, outcome)
        return outcome

    async def _listing_after_switch(self, calls: Any, loop: Loop) -> ModelListing:
        """Wait until a node reports the file in force, whose preprocessing the push may keep."""
        deadline = Deadline(REPORTS_S)
        while True:
            found = await _reported(calls, loop, self.timeout_s)
            if not found:
                return found
            revisions = {each.revision for each in self._runners_up(found)}
            has_switched = not revisions or found.choice(self.model).revision in revisions
            if has_switched or not deadline.remaining_s:
                return found
            await loop.sleep(POLL_S)

    def _runners_up(self, found: ModelListing) -> list[ModelRunner]:
        return [x for x in found.runners if x.model == self.model and x.robot not in found.away]

    def _awaits_confirmation(self, found: ModelListing) -> bool:
        """Return whether all live robots have tried the file on trial, and it disagrees."""
        choice = found.choice(self.model)
        is_tried = all(each.tried == choice.candidate for each in self._runners_up(found))
        warning = disagreement(found.runners, self.model, choice.candidate)
        return choice.on_trial and is_tried and bool(warning)

    async def _begin(
        self, calls: Any, bundle: ModelBundle, file: PushedFile, *, holds: bool
    ) -> RolloutOutcome:
        """Begin or join the trial. The files are uploaded only if the robot asks for them."""
        described = PushDescription(file, holds, has_default_deadline=self.deadline_s is None)
        begun = await self._request_trial(calls, described)
        if begun.reason != UPLOAD_INCOMPLETE:
            return begun
        uploaded_bytes = 0
        timeout_s = min(self.timeout_s, SILENT_S)
        for data, leaves in bundle.uploads():
            outcome: RolloutOutcome = await calls._change(
                _Request.UPLOAD, self.model, timeout_s, data=octets(data), leaves=leaves
            )
            if not outcome.done:
                return RolloutOutcome(Status.REFUSED, f'the upload has failed: {outcome.reason}')
            uploaded_bytes += len(data) if leaves else 0
            self.on_progress(PushProgress(uploaded_bytes / file.size))
        return await self._request_trial(calls, described)

    async def _request_trial(self, calls: Any, described: PushDescription) -> RolloutOutcome:
        outcome: RolloutOutcome = await calls._change(
            _Request.PUSH,
            self.model,
            self.timeout_s,
            description=msgspec.json.encode(described).decode(),
            time_max=self.time_max_s,
            deadline=self._expected_deadline_s(described.file),
        )
        return outcome

    def _expected_deadline_s(self, file: PushedFile) -> float:
        if self.deadline_s is None:
            return default_deadline_s(file, BYTES_PER_SECOND)
        return self.deadline_s

    async def _decision(
        self, calls: Any, loop: Loop, file: PushedFile, revision: int, *, holds: bool
    ) -> RolloutOutcome:
        """Wait for the end of a trial. A held one is UNKNOWN, with a warning."""
        deadline = Deadline(self._expected_deadline_s(file) + self.timeout_s)
        silence = Deadline(SILENT_S)
        while deadline.remaining_s:
            found = await calls._list(min(self.timeout_s, SILENT_S))
            if not found.has_content:
                if not silence.remaining_s:
                    reason = f'the robot of the push is lost ({found.reason}), so {_NOT_SEEN}'
                    return RolloutOutcome(Status.UNKNOWN, reason, revision)
                await loop.sleep(POLL_S)
                continue
            silence.reset(SILENT_S)
            self.on_progress(PushProgress(1.0, found))
            if (outcome := self._outcome(found, revision)) is not None:
                return outcome
            is_known = found.choice(self.model).candidate == revision
            if holds and is_known and self._awaits_confirmation(found):
                warning = disagreement(found.runners, self.model, revision)
                return RolloutOutcome(Status.UNKNOWN, '', revision, warning)
            if self.deadline_s is None and len(file.blobs) > 1 and found.status.answered:
                # The robot's rate may give a later deadline, at which the leader ends the trial.
                deadline.reset(max(deadline.remaining_s, TRIAL_S))
            await loop.sleep(POLL_S)
        return RolloutOutcome(Status.UNKNOWN, _NOT_SEEN, revision)

    def _outcome(self, found: ModelListing, revision: int) -> RolloutOutcome | None:
        """Return how a trial has ended, or None if the listing does not show its end."""
        choice = found.choice(self.model)
        if choice.revision == revision:
            warning = disagreement(found.runners, self.model, revision)
            return RolloutOutcome(Status.DECIDED, '', revision, warning)
        if choice.candidate == revision and not choice.on_trial:
            return RolloutOutcome(Status.REFUSED, choice.refusal or 'it was rolled back', revision)
        if choice.candidate > revision:
            return RolloutOutcome(Status.UNKNOWN, _NOT_SEEN, revision)
        return None

    async def _resolve(
        self, calls: Any, loop: Loop, bundle: ModelBundle, file: PushedFile, held: RolloutOutcome
    ) -> RolloutOutcome:
        """Confirm or cancel a held trial."""
        is_confirmed = self.confirm is not None and await self.confirm(held.warning)
        # The trial may have ended while the question was open.
        found = await calls._list(self.timeout_s)
        if found.has_content and (outcome := self._outcome(found, held.revision)) is not None:
            return outcome
        if not is_confirmed:
            cancelled: RolloutOutcome = await calls._change(
                _Request.CANCEL, self.model, self.timeout_s
            )
            if not cancelled.done:
                reason = f'{held.warning}, and its trial was not cancelled: {cancelled.reason}'
                return replace(held, reason=reason, warning='')
            return RolloutOutcome(Status.REFUSED, held.warning, held.revision)
        begun = await self._begin(calls, bundle, file, holds=False)
        if not begun.done:
            return begun
        return await self._decision(calls, loop, file, begun.revision, holds=False)


def _measure(request: ChangeModel.Request) -> Iterator[Measure]:
    yield measure_text('the name of the model', request.model, TEXT_CHARACTERS_MAX)
    yield 'the content', len(request.data) + len(request.description), VALUE
    yield measure_request_id(request)
