"""The rollout in a robot's loop: fetches files, reports, and as the leader ends trials."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from swarm_consensus.core.base.blobs import CHUNK_BYTES, Blob, chunks_of
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.answers import local_status
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.pacing.budget import TokenBucket
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.features.models.chunks import Chunks, MemoryChunks
from swarm_consensus.features.models.protocol.effects import MalformedBlob
from swarm_consensus.features.models.runtime.courier import ChunkCourier
from swarm_consensus.features.rollout import messages
from swarm_consensus.features.rollout.agreement import disagreement
from swarm_consensus.features.rollout.finding_kinds import MODEL_BEHIND
from swarm_consensus.features.rollout.protocol.messages import FileChunks
from swarm_consensus.features.rollout.protocol.table import RolloutTable, refusal_of
from swarm_consensus.features.rollout.protocol.values import (
    VERDICT_CHARACTERS_MAX,
    EndTrial,
    ModelRow,
    PushedFile,
    RolloutCommand,
    RolloutResult,
    RolloutStatus,
    RunnersReport,
)
from swarm_consensus.features.rollout.reports import OwnRunners, takes_new_labels
from swarm_consensus.features.rollout.settings import RolloutSettings

CHECK_NS = SECOND // 2
# A trial lasts at least this long, so that a new leader knows which robots are alive.
TRIAL_MIN_NS = 3 * SECOND
# Progress is reported in steps, since each is a log entry.
FETCHED_STEP = 10
BURST_S = 0.1
DISK_RETRY_NS = 60 * SECOND
# A chunk is unavailable once all live robots have lacked it for this long; each is asked again.
DENIED_NS = 3 * SECOND
# Delay before `model-behind` is reported for a node that still runs another file.
BEHIND_NS = 30 * SECOND


def _response(key: int, status: Status, reason: str, result: RolloutResult | None) -> Output:
    return messages.ModelChangeResponse(key, status, reason, result.revision if result else 0)


ROLLOUT = OperationKind(
    command=lambda request_id, operation, acked, base: RolloutCommand(
        request_id, acked, base, operation
    ),
    response=_response,
    outcome=RolloutResult,
    done=RolloutStatus.DONE,
    reasons={
        RolloutStatus.ON_TRIAL: messages.ON_TRIAL,
        RolloutStatus.NO_TRIAL: 'no file of this model is on trial',
        RolloutStatus.NEVER_CHANGED: 'no file was ever adopted for this model',
        RolloutStatus.FULL: 'there are too many models',
        RolloutStatus.SESSION_EXPIRED: EXPIRED,
    },
)


class RolloutFeature(Feature):
    """Runtime feature for the rollout."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._chunks: Chunks = core.arguments.get('file_chunks', MemoryChunks)()
        # The low traffic class takes effect only with a byte budget, which most swarms do not set.
        rate = core.config.of(RolloutSettings).push_bytes_per_second
        pace = TokenBucket(rate, CHUNK_BYTES + int(rate * BURST_S), core.sender.now_ns)
        self._courier = ChunkCourier(
            core, self._chunks, core.random_for('rollout'), FileChunks, pace
        )
        self._runners = OwnRunners(core, core.sender.now_ns)
        self._ticks = 0
        self._check_due_ns = 0
        # The rows of the last `ChosenFiles`; None if one is due.
        self._announced: Mapping[str, ModelRow] | None = None
        self._was_current = False
        # The blobs of the last `MissingFiles`.
        self._missing: tuple[Blob, ...] = ()
        self._no_room: dict[PushedFile, str] = {}
        # For each of those blobs, a chunk that all live robots lack, and since when.
        self._denied: dict[Blob, tuple[bytes, int]] = {}
        self._unavailable: set[Blob] = set()
        self._disk_problem = ''
        self._disk_retry_ns = 0
        self._is_proposing = False
        # When this robot learned of each trial, by revision.
        self._trial_ns: dict[int, int] = {}
        # Since when each node has run another file than the one in force.
        self._behind_ns: dict[str, int] = {}

    @property
    def _table(self) -> RolloutTable:
        return self._core.state.of(RolloutTable)

    def handle(self, request: messages.RolloutInput, now_ns: int, outputs: list[Output]) -> None:
        """Handle a service request, the status of an inference node, or missing files."""
        if isinstance(request, messages.ModelChangeRequest):
            # An upload may have brought a file that this robot was missing.
            self._announced = None
            self._core.proposals.request(
                ROLLOUT, request, now_ns, outputs, self._core.log_members.unavailable_reason
            )
        elif isinstance(request, messages.ModelListRequest):
            outputs.append(messages.ModelListResponse(request.key, self._listing(now_ns)))
        elif isinstance(request, messages.RunnerUpdate):
            self._runners.note(request.status, now_ns)
        else:
            self._fetch(request, now_ns)

    def receive(
        self, receipt: Receipt[object], message: FileChunks, now_ns: int, outputs: list[Output]
    ) -> None:
        """Pass a peer's message to the transfer."""
        self._courier.transfer.receive(receipt.sender, message.message)

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Count elapsed ticks."""
        self._ticks += min(ticks, ticks_max)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 during a transfer, otherwise the ticks until the next check."""
        if not self._courier.transfer.idle:
            return 1
        return ticks_until(self._check_due_ns, now_ns, self._core.config.tick_ns)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Run the due work."""
        self._transfer(now_ns)
        core = self._core
        # The node ignores rows that are older than its saved ones, as they are after a boot.
        is_current = core.raft.has_quorum and core.state.term == core.raft.term
        if self._announced is not self._table.models or is_current != self._was_current:
            self._announced = self._table.models
            self._was_current = is_current
            self._relabel(now_ns)
            outputs.append(messages.ChosenFiles(core.state.index, tuple(self._announced.values())))
        if now_ns < self._check_due_ns:
            return
        self._check_due_ns = now_ns + CHECK_NS
        self._find_unavailable(now_ns, is_current=is_current)
        if is_current and not (
            self._is_proposing
            or self._core.log_members.unavailable_reason
            or core.log_writer.paused_by_full_disk
        ):
            if operation := self._new_report(now_ns) or self._end_of_trial(now_ns):
                self._is_proposing = True
                core.proposals.propose(ROLLOUT, operation, self._on_proposal_ended)

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield a finding for each node that does not run the file in force."""
        rows = self._table.models
        behind = [
            each
            for each in self._report(now_ns).runners
            if each.model in rows and each.revision != rows[each.model].current.revision
        ]
        self._behind_ns = {each.node: self._behind_ns.get(each.node, now_ns) for each in behind}
        for each in behind:
            if each.problem or now_ns - self._behind_ns[each.node] >= BEHIND_NS:
                cause = each.problem or f'{each.fetched} % of it has arrived'
                yield MODEL_BEHIND.finding(
                    f'{each.node} does not run the chosen file of {each.model}: {cause}',
                    'push that file again if no robot has it, or roll it back; see `swarm models`',
                )

    # -- files -------------------------------------------------------------------------------------

    def _fetch(self, missing: messages.MissingFiles, now_ns: int) -> None:
        self._missing = missing.blobs
        self._no_room = dict(missing.no_room)
        self._disk_problem = missing.problem
        self._disk_retry_ns = now_ns + DISK_RETRY_NS
        transfer = self._courier.transfer
        for blob in [each for each in transfer.wanted if each not in missing.blobs]:
            transfer.forget(blob)
        for blob in missing.blobs:
            transfer.want(blob, ())

    def _transfer(self, now_ns: int) -> None:
        courier = self._courier
        courier.tick(self._ticks, now_ns)
        self._ticks = 0
        ended = courier.carry_out()
        if courier.no_room:
            courier.no_room = 0
            self._fetch(messages.MissingFiles((), 'the disk has no room for the file'), now_ns)
        elif any(isinstance(each, MalformedBlob) for each in ended):
            self._fetch(messages.MissingFiles((), 'the chunks of the file are invalid'), now_ns)
        elif ended or ((self._disk_problem or self._no_room) and now_ns >= self._disk_retry_ns):
            self._disk_retry_ns = now_ns + DISK_RETRY_NS
            self._announced = None

    def _find_unavailable(self, now_ns: int, *, is_current: bool) -> None:
        """Note the blobs that no live robot has. A robot without a quorum cannot know that."""
        before = self._denied
        self._denied = {}
        for blob in self._missing if is_current else ():
            if chunk := self._courier.denied_chunk(blob, now_ns):
                is_same = blob in before and before[blob][0] == chunk
                self._denied[blob] = before[blob] if is_same else (chunk, now_ns)
        self._unavailable = {
            blob for blob, (_, since_ns) in self._denied.items() if now_ns - since_ns >= DENIED_NS
        }

    def _problem(self, file: PushedFile | None) -> str:
        """Return why this robot cannot get a file, or ''."""
        if file is None or self._disk_problem:
            return self._disk_problem
        if not self._unavailable.isdisjoint(file.blobs):
            return messages.NO_HOLDER
        return self._no_room.get(file, '')

    def _fetched(self, row: ModelRow) -> int:
        if any(each in self._no_room for each in row.needed):
            return 0
        files = [each for each in row.needed if self._is_fetching(each)]
        if not files:
            return 100
        held_bytes = sum(map(self._held_bytes, files))
        percent = min(99, 100 * held_bytes // sum(file.size for file in files))
        return percent - percent % FETCHED_STEP

    def _is_fetching(self, file: PushedFile) -> bool:
        # Between two blobs of a file, the transfer wants none.
        *earlier, last = file.blobs
        return last in self._courier.transfer.wanted or any(x in self._missing for x in earlier)

    def _held_bytes(self, file: PushedFile) -> int:
        """Count the chunks of the blob in transit. The blobs before it are complete."""
        earlier_bytes = 0
        for blob in file.blobs:
            if blob in self._missing:
                held = sum(map(self._chunks.held, chunks_of(blob, self._chunks.read)))
                return earlier_bytes + CHUNK_BYTES * held
            earlier_bytes += blob.size
        return earlier_bytes

    def _relabel(self, now_ns: int) -> None:
        """Give each subject the labels of its model's file, or else those of swarm.yaml."""
        rows = sorted(self._table.models.values(), key=lambda row: row.current.revision)
        chosen = {subject: row.current.labels for row in rows for subject in row.subjects}
        for policy in filter(takes_new_labels, self._core.config.policies):
            if labels := chosen.get(policy.name):
                policy = replace(policy, labels=labels, labels_hash=labels_hash(labels))
            self._core.coordinator.change_labels(policy, now_ns)

    # -- the log -----------------------------------------------------------------------------------

    def _report(self, now_ns: int) -> RunnersReport:
        return self._runners.report(self._fetched, self._problem, now_ns)

    def _new_report(self, now_ns: int) -> RunnersReport | None:
        report = self._report(now_ns)
        return None if report == self._table.reports.get(report.robot) else report

    def _alive(self, now_ns: int) -> set[str]:
        return set(self._core.members.alive(now_ns)).intersection(self._core.log_members.robots)

    def _end_of_trial(self, now_ns: int) -> EndTrial | None:
        """As the leader, return the end of a trial that is done, hopeless or late."""
        rows = self._table.models.values()
        self._trial_ns = {x.candidate: self._trial_ns.get(x.candidate, now_ns) for x in rows}
        if self._core.raft.leader != self._core.config.robot:
            return None
        for row in rows:
            age_ns = now_ns - self._trial_ns[row.candidate]
            if row.trial is None or age_ns < TRIAL_MIN_NS:
                continue
            awaited = self._table.awaited(row, self._alive(now_ns))
            runners = self._table.runners(self._core.log_members.robots)
            tried = [x for x in runners if x.model == row.model and x.tried == row.candidate]
            if any(x.fetched < 100 and not x.accepted for x in tried):
                # A robot refuses the file unseen, so the others need not go on fetching it.
                return EndTrial(
                    row.model, row.candidate, refusal_of(tried)[:VERDICT_CHARACTERS_MAX]
                )
            doubt = disagreement(runners, row.model, row.candidate) if row.trial.holds else ''
            if not (awaited or doubt):
                return EndTrial(row.model, row.candidate)
            if age_ns >= row.trial.deadline_s * SECOND:
                within = f'within {row.trial.deadline_s:g} s'
                late = (
                    f'not tried {within} by {", ".join(awaited)}'
                    if awaited
                    else f'not confirmed {within}: {doubt}'
                )
                return EndTrial(row.model, row.candidate, late[:VERDICT_CHARACTERS_MAX])
        return None

    def _on_proposal_ended(self, outcome: object) -> None:
        self._is_proposing = False

    def _listing(self, now_ns: int) -> messages.ModelListing:
        if reason := self._core.log_members.unavailable_reason:
            return messages.ModelListing(Status.REFUSED, reason)
        table = self._table
        members = set(self._core.log_members.robots)
        status, reason = local_status(self._core.raft.has_quorum)
        return messages.ModelListing(
            status=status,
            reason=reason,
            models=tuple(_choice(table.models[name]) for name in sorted(table.models)),
            runners=tuple(table.runners(members)),
            away=tuple(sorted(members - self._alive(now_ns))),
            unreported=tuple(sorted(members - table.reports.keys())),
        )


def _choice(row: ModelRow) -> messages.ModelChoice:
    return messages.ModelChoice(
        model=row.model,
        revision=row.current.revision,
        file=row.current.file.name if row.current.file else '',
        candidate=row.candidate,
        on_trial=row.trial is not None,
        refusal=row.refusal,
    )
