"""
Model sharing between robots: chunks, contributions and the current version.

The numeric work runs elsewhere (`ModelJob` out, `ModelMade` in), because a merge takes longer than
a step may. A robot announces its own contribution periodically until a new version, with or without
it, takes effect. Contributions are never relayed, so with signed frames they cannot be forged.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from swarm_consensus.core.base.blobs import Blob, chunks_of
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.features.models.chunks import Chunks, MemoryChunks
from swarm_consensus.features.models.messages import (
    ModelApplied,
    ModelCheckRequest,
    ModelCheckResponse,
    ModelChunksUsed,
    ModelContributed,
    ModelDamaged,
    ModelInput,
    ModelJob,
    ModelMade,
    ModelMergeRequest,
    ModelMergeResponse,
    ModelReady,
    ModelReport,
    ModelStatus,
)
from swarm_consensus.features.models.protocol.contributions import manifest_from
from swarm_consensus.features.models.protocol.effects import Arrived
from swarm_consensus.features.models.protocol.exchange import (
    ContributionApplied,
    Effect,
    Exchange,
    ExchangeConfig,
    ForgetBlob,
    Make,
    Ready,
    Want,
)
from swarm_consensus.features.models.protocol.messages import ContributionNotification, ModelMessage
from swarm_consensus.features.models.runtime.courier import ChunkCourier
from swarm_consensus.features.models.runtime.setup import ModelSetup

# Delay between cleanups and after boot. It lets peers re-announce their contributions, whose chunks
# may already be stored here.
PERIOD_NS = 120 * SECOND
RETRY_NS = 10 * SECOND

SUBJECT_PREFIX = 'model/'
TELL_NS = 2 * SECOND
# How long to wait for a version's contributions before fetching its result instead.
PATIENCE_NS = 10 * SECOND
# How long the leader waits for its merged version to be decided before merging again.
MERGE_RETRY_NS = 20 * SECOND
# How long to wait for decided parameters before warning the operator.
LACKING_NS = 60 * SECOND


class ModelCleanup:
    """
    Cleanup schedule of one robot; the first cleanup follows its boot.

    The log determines the current parameters, but a freshly booted robot does not know yet how much
    of its log is committed. Each cleanup is therefore preceded by a linearizable read, which
    ensures that all earlier decisions are applied locally. A robot that cannot reach a majority
    deletes nothing.

    :param new_read: returns a new read request id.
    :ivar due_ns: time of the next cleanup attempt; None if there is nothing new to clean up.
    """

    def __init__(self, raft: Raft, new_read: Callable[[], str], now_ns: int) -> None:
        self._raft = raft
        self._new_read = new_read
        self._earliest_ns = now_ns + PERIOD_NS
        self.due_ns: int | None = self._earliest_ns
        # Id of the in-flight read; '' if there is none.
        self._request_id = ''
        self._confirmed = False

    def want(self) -> None:
        """Schedule a cleanup because chunks may have become unused."""
        self.due_ns = self._earliest_ns

    def begins(self, now_ns: int) -> bool:
        """Return whether to clean up now; start the preceding read when it is due."""
        if self._confirmed:
            self._confirmed = False
            self._earliest_ns = now_ns + PERIOD_NS
            self.due_ns = None
            return True
        if self.due_ns is not None and self.due_ns <= now_ns:
            self.due_ns = now_ns + RETRY_NS
            if not self._request_id:
                self._request_id = self._new_read()
                self._raft.read(self._request_id)
        return False

    def on_read_confirmed(self, request_id: str) -> None:
        """Record that all decisions before the read are applied locally."""
        if request_id == self._request_id:
            self._request_id = ''
            self._confirmed = True

    def on_read_failed(self, request_id: str) -> None:
        """Record that no majority was reachable; the read is retried later."""
        if request_id == self._request_id:
            self._request_id = ''


class _Model:
    """One model and its pending local requests."""

    def __init__(self, setup: ModelSetup, exchange: Exchange) -> None:
        self.setup = setup
        self.subject = SUBJECT_PREFIX + setup.name
        self.exchange = exchange
        # Key of the request for the version being merged.
        self.key = 0
        self.contributions_min = 1
        self.tell_ns = 0
        self.merge_ns = 0
        # When to warn that the current version is missing; 0 if already reported or none is
        # decided.
        self.lacking_ns = 0


class ModelFeature(Feature):
    """Runtime feature for one robot's shared models."""

    def __init__(self, core: Core) -> None:
        self._config = config = core.config
        stored: Chunks | None = core.arguments.get('chunks')
        self._chunks = chunks = MemoryChunks() if stored is None else stored
        self._state = core.state
        self._raft = core.raft
        self._sender = core.sender
        self._dropped = core.coordinator.dropped
        self._cleanup = ModelCleanup(core.raft, core.request_ids.new_read, core.boot.time_ns)
        self._ticks = 0
        self._report_ns = 0
        self._courier = ChunkCourier(core, chunks, core.random)
        self._transfer = self._courier.transfer
        self._models = {
            setup.name: _Model(
                setup,
                Exchange(
                    ExchangeConfig(setup.rule, max(1, PATIENCE_NS // config.tick_ns)),
                    config.robot,
                    setup.architecture,
                    setup.initial,
                    self._here,
                ),
            )
            for setup in core.arguments['models']
        }

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 during a transfer, otherwise the ticks to the next announcement or cleanup."""
        models = self._models.values()
        if not self._transfer.idle or any(model.exchange.waiting for model in models):
            return 1
        due = [model.tell_ns for model in models if model.exchange.own is not None]
        if self._cleanup.due_ns is not None:
            due.append(self._cleanup.due_ns)
        return ticks_until(min(due, default=None), now_ns, self._config.tick_ns)

    def _report(self) -> ModelReport:
        found = []
        for model in self._models.values():
            exchange = model.exchange
            known = exchange.known
            found.append(
                ModelStatus(
                    model.setup.name,
                    exchange.revision,
                    exchange.result.root.hex(),
                    exchange.ready,
                    tuple(manifest.robot for manifest in known),
                    len(exchange.complete),
                    exchange.refused.total(),
                )
            )
        counters = self._transfer.counters
        return ModelReport(
            tuple(found),
            len(self._transfer.wanted),
            replace(counters, by_robot=dict(counters.by_robot)),
            self._courier.no_room,
        )

    def _here(self, blob: Blob) -> bool:
        """Return whether a blob is stored completely; reads only its inner nodes."""
        parts = [blob.root_part]
        while parts:
            part = parts.pop()
            if not self._chunks.held(part.hash):
                return False
            if part.height:
                data = self._chunks.read(part.hash)
                if data is None or len(data) != part.chunk_bytes:
                    return False
                parts.extend(part.children(data))
        return True

    # -- inputs ------------------------------------------------------------------------------------

    def receive(
        self, receipt: Receipt[object], message: ModelMessage, now_ns: int, outputs: list[Output]
    ) -> None:
        """Process a message from a peer."""
        problem = self.hear(receipt.sender, message)
        if problem:
            self._dropped[problem] += 1

    def hear(self, sender: str, message: ModelMessage) -> str:
        """Process a message; return why it was dropped, or '' if it was accepted."""
        if not isinstance(message, ContributionNotification):
            self._transfer.receive(sender, message)
            return ''
        model = self._models.get(message.model)
        if model is None:
            return 'NO_MODEL'
        try:
            manifest = manifest_from(message.manifest)
        except ParametersError:
            return 'NO_MANIFEST'
        if manifest.robot != sender:
            return 'FORGED'
        if model.exchange.hear(manifest):
            self._cleanup.want()
        return ''

    def handle(self, request: ModelInput, now_ns: int, outputs: list[Output]) -> None:
        """Process an input from a local user or the workshop."""
        model = self._models.get(request.model)
        if isinstance(request, ModelCheckRequest):
            is_missing = model is not None and not model.exchange.ready
            reason = 'the current parameters have not arrived yet' if is_missing else ''
            outputs.append(ModelCheckResponse(request.key, reason))
            return
        if model is None:
            if isinstance(request, ModelMergeRequest):
                reason = f'there is no model {request.model!r}'
                outputs.append(ModelMergeResponse(request.key, reason))
            return
        if isinstance(request, ModelContributed):
            if model.exchange.hear(request.manifest):
                self._cleanup.want()
                self._tell(model, now_ns)
        elif isinstance(request, ModelMade):
            model.exchange.made(request.make, request.result, request.reason, request.spoiled)
            if request.make.wanted is None and request.result is None and request.spoiled is None:
                outputs.append(ModelMergeResponse(model.key, request.reason))
            if request.spoiled is not None and request.make.wanted is None:
                # Retry without the bad contribution; the others may be enough.
                self._propose(model, model.key, model.contributions_min, outputs)
        elif isinstance(request, ModelDamaged):
            model.exchange.lost(request.blob)
        else:
            self._propose(model, request.key, request.contributions_min, outputs)

    def _propose(
        self, model: _Model, key: int, contributions_min: int, outputs: list[Output]
    ) -> None:
        reason = model.exchange.propose(contributions_min)
        if reason:
            outputs.append(ModelMergeResponse(key, reason))
            return
        model.key = key
        model.contributions_min = contributions_min

    def _tell(self, model: _Model, now_ns: int) -> None:
        own = model.exchange.own
        if own is not None:
            self._sender.offer(
                ContributionNotification(model.setup.name, own.encoded()), key=model.subject
            )
            model.tell_ns = now_ns + TELL_NS * self._sender.overlay.stretch

    def on_read_confirmed(self, request_id: str, index: int) -> None:
        """Resume the cleanup that requested this read, if any."""
        self._cleanup.on_read_confirmed(request_id)

    def on_read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Postpone the cleanup that requested this read, if any."""
        self._cleanup.on_read_failed(request_id)

    # -- every step -------------------------------------------------------------------------------

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Count elapsed ticks."""
        self._ticks += ticks

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Run the due work."""
        ticks, self._ticks = self._ticks, 0
        leads = self._raft.leader == self._config.robot
        for model in self._models.values():
            exchange = model.exchange
            decision = self._state.ledger.current(model.subject)
            if decision is not None and decision.revision > exchange.revision:
                exchange.decided(decision.revision, decision.value)
                model.merge_ns = 0
                model.lacking_ns = now_ns + LACKING_NS
            if ticks and exchange.waiting:
                exchange.tick(ticks)
                self._say_what_lacks(model, now_ns, outputs)
            if ticks and model.tell_ns <= now_ns:
                self._tell(model, now_ns)
            if model.setup.merge_at and leads:
                self._merge_by_itself(model, now_ns, outputs)
        self._courier.tick(ticks, now_ns)
        if ticks and now_ns >= self._report_ns:
            self._report_ns = now_ns + SECOND
            outputs.append(self._report())
        # An arriving blob may trigger a merge, or a fetch of data that is already stored.
        while self._carry_out(outputs):
            pass
        if self._cleanup.begins(now_ns):
            outputs.append(ModelChunksUsed(frozenset(self._used())))

    def _say_what_lacks(self, model: _Model, now_ns: int, outputs: list[Output]) -> None:
        if model.lacking_ns and now_ns >= model.lacking_ns:
            model.lacking_ns = 0
            text = (
                f'model {model.setup.name}: revision {model.exchange.revision} was decided but '
                f'has not arrived within {LACKING_NS // SECOND} s: start a robot that has it. If '
                'all robots lost it, rename the model under exchange to start again from its file'
            )
            outputs.append(Notice(text, warning=True))

    def _merge_by_itself(self, model: _Model, now_ns: int, outputs: list[Output]) -> None:
        wanted = model.setup.merge_at
        if now_ns >= model.merge_ns and model.exchange.may_propose(wanted):
            # Do not start another merge while this one is being built and proposed.
            model.merge_ns = now_ns + MERGE_RETRY_NS
            self._propose(model, 0, wanted, outputs)

    def _carry_out(self, outputs: list[Output]) -> bool:
        done = False
        for model in self._models.values():
            for effect in model.exchange.take():
                done = True
                self._do(model, effect, outputs)
        for told in self._courier.carry_out():
            done = True
            for model in self._models.values():
                if isinstance(told, Arrived):
                    model.exchange.arrived(told.blob)
                else:
                    model.exchange.malformed(told.blob)
        return done

    def _do(self, model: _Model, effect: Effect, outputs: list[Output]) -> None:
        name = model.setup.name
        if isinstance(effect, Want):
            sources = [each for each in effect.sources if each != self._config.robot]
            if not self._transfer.want(effect.blob, sources):
                outputs.append(Notice(f'model {name}: too much to fetch at once', warning=True))
        elif isinstance(effect, ForgetBlob):
            self._transfer.forget(effect.blob)
        elif isinstance(effect, Make):
            key = 0 if effect.wanted is not None else model.key
            outputs.append(ModelJob(name, effect, key, model.exchange.revision))
        elif isinstance(effect, Ready):
            self._cleanup.want()
            outputs.append(ModelReady(name, effect))
        elif isinstance(effect, ContributionApplied):
            outputs.append(ModelApplied(name, effect.version))
        else:
            outputs.append(Notice(f'model {name}: {effect.text}', warning=True))

    def _used(self) -> set[bytes]:
        """Return the chunks of all blobs in use."""
        return {
            chunk
            for model in self._models.values()
            for blob in model.exchange.blobs
            for chunk in chunks_of(blob, self._chunks.read)
        }
