"""Proposes tunings, and gives those of the log to this robot's subjects and nodes."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.fitted_keys import FittedKeys, shown
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.tuning import (
    POLICY_FIELDS,
    PolicyTuning,
    has_default_expiry,
)
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.log.state.replicated import Applied
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.interface.findings import and_more
from swarm_consensus.core.loop.interface.own_record import OwnRecord
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.features.tuning.calibrations import Calibrations
from swarm_consensus.features.tuning.changes import (
    TUNABLE_KEYS,
    file_keys,
    keys_in_force,
    protected_subjects,
    requested_operation,
)
from swarm_consensus.features.tuning.finding_kinds import POLICY_OVERRIDDEN
from swarm_consensus.features.tuning.listing import PolicyListing, SubjectPolicy
from swarm_consensus.features.tuning.manifest import MANIFEST, RECORD_KEY
from swarm_consensus.features.tuning.messages import (
    CalibrationNotification,
    PolicyListRequest,
    PolicyListResponse,
    TuningInput,
    TuningResponse,
)
from swarm_consensus.features.tuning.protocol import (
    MODELS_MAX,
    SUBJECTS_MAX,
    AppliedTunings,
    TuningAction,
    TuningCommand,
    TuningOperation,
    TuningResult,
    TuningStatus,
    TuningTable,
)

_OVERRIDDEN_FIX = 'if the file is right, run `swarm tune swarm.yaml`; else update it and restart'


def _response(key: int, status: Status, reason: str, result: TuningResult | None) -> Output:
    return TuningResponse(key, status, reason, result.revision if result else 0)


TUNING = OperationKind(
    command=lambda request_id, operation, acked, base: TuningCommand(
        request_id, acked, base, operation
    ),
    response=_response,
    outcome=TuningResult,
    done=TuningStatus.DONE,
    reasons={
        TuningStatus.NOTHING_TO_UNDO: 'there is no change to undo',
        TuningStatus.INVALID: 'a value is out of range',
        TuningStatus.FULL: (
            f'at most {SUBJECTS_MAX} subjects and {MODELS_MAX} nodes can be tuned; reset them first'
        ),
        TuningStatus.SESSION_EXPIRED: EXPIRED,
    },
)


@value
class _Proposal:
    """A `TuningRequest` with its operation."""

    key: int
    operation: TuningOperation
    request_id: str
    timeout_ns: int


class TuningFeature(Feature):
    """Runtime feature for the tuning of policies and models. It has no timers."""

    dormant = True

    def __init__(self, core: Core) -> None:
        self._core = core
        self._policies = core.coordinator.policies
        self._record: OwnRecord[AppliedTunings] = OwnRecord(core, MANIFEST, RECORD_KEY)
        self._in_force = AppliedTunings(core.boot.swarm)
        self._boot_revision = 0
        self._calibrations = Calibrations(core)
        self._announced: dict[str, FittedKeys] | None = None

    @property
    def _table(self) -> TuningTable:
        return self._core.state.of(TuningTable)

    def handle(self, request: TuningInput, now_ns: int, outputs: list[Output]) -> None:
        """Propose a change, or list the policies."""
        if isinstance(request, PolicyListRequest):
            outputs.append(PolicyListResponse(request.key, self._listing(now_ns)))
            return
        operation = TuningOperation(request.action)
        refusal = ''
        # A retry gets the original's outcome, even from a robot that has another file.
        is_retry = bool(request.request_id) and self._core.state.is_duplicate(request.request_id)
        if request.action is TuningAction.TUNE and not is_retry:
            model_change = partial(self._calibrations.change, now_ns=now_ns)
            try:
                operation = requested_operation(
                    request.subjects, self._core.config, self._policies, model_change
                )
            except ValueError as error:
                refusal = str(error)
        proposal = _Proposal(request.key, operation, request.request_id, request.timeout_ns)
        self._core.proposals.request(TUNING, proposal, now_ns, outputs, refusal)

    def on_boot(self) -> None:
        """Use the tunings of this robot's record or snapshot, whichever is newer."""
        newest = self._table.to_record(self._core.boot.swarm)
        stored = self._record.value
        if stored and stored.swarm == newest.swarm and stored.revision > newest.revision:
            newest = stored
        self._put_in_force(newest)
        self._boot_revision = newest.revision
        self.dormant = not newest.models

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Give the nodes their tuned keys in the first step, which needs no quorum."""
        self._announce(outputs)
        self.dormant = True

    def on_applied(self, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Switch the policies if the entry has changed them."""
        self._follow_log(now_ns, outputs)

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Use the tunings of a peer's snapshot."""
        self._follow_log(now_ns, outputs)

    def _follow_log(self, now_ns: int, outputs: list[Output]) -> None:
        revision = self._table.revision
        # The entries that are applied again after a boot must not bring back older policies.
        is_replaying = self._core.state.index < self._in_force.revision
        if revision != self._in_force.revision and not is_replaying:
            changed = self._put_in_force(self._table.to_record(self._core.boot.swarm))
            self._core.coordinator.subjects.on_policies_tuned(changed, now_ns)
            for subject in changed:
                keys = self._overrides(subject) or "as in this robot's swarm.yaml"
                outputs.append(Notice(f'policy of {subject} from entry {revision}: {keys}'))
            self._announce(outputs)
        # If the disk is full, the next entry retries this.
        self._record.store(self._in_force if self._in_force.revision else None)

    def _announce(self, outputs: list[Output]) -> None:
        tunings = self._calibrations.own_tunings()
        if tunings != self._announced:
            self._announced = tunings
            outputs.append(CalibrationNotification(tunings))

    def _put_in_force(self, applied: AppliedTunings) -> list[str]:
        """Use these tunings, and return the subjects whose tuning has changed."""
        self._in_force = applied
        self._calibrations.put_in_force(applied.models)
        protected = protected_subjects(self._core.config)
        rows = [row for row in applied.tunings if row.subject not in protected]
        return self._policies.tune({row.subject: row.tuning for row in rows})

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Report a start with a file whose keys have no effect."""
        if self._in_force.revision != self._boot_revision:
            # The file may have been edited since this robot read it.
            return
        tuned = sorted(self._policies.untuned.keys() & self._policies.tunings.keys())
        if subjects := [subject for subject in tuned if self._overrides(subject)]:
            yield POLICY_OVERRIDDEN.finding(
                f'`swarm tune` overrides the policy of {subjects[0]} in the swarm.yaml of this '
                f'start: {self._overrides(subjects[0])}{and_more(len(subjects), "subject")}',
                _OVERRIDDEN_FIX,
            )
        elif keys := list(self._model_overrides()):
            text = f'`swarm tune` overrides the swarm.yaml of this start: {keys[0]}'
            yield POLICY_OVERRIDDEN.finding(text + and_more(len(keys), 'key'), _OVERRIDDEN_FIX)

    def _model_overrides(self) -> Iterator[str]:
        """Describe each tuned key of a node that differs from this robot's file."""
        for node, tuning in self._calibrations.own_tunings().items():
            started = self._calibrations.own[node].fitted.keys
            for key, in_force in tuning.keys.items():
                if in_force != started[key]:
                    yield f'{key} of {node} = {shown(in_force)} (file = {shown(started[key])})'

    def _overrides(self, subject: str) -> str:
        """Describe the keys in force that differ from this robot's file; '' if none does."""
        started = file_keys(self._core.config, subject)
        return ', '.join(
            f'{key} = {in_force} (file = {started[key]})'
            for key, in_force in keys_in_force(self._core.config, self._policies, subject).items()
            if in_force != started[key]
        )

    def _listing(self, now_ns: int) -> PolicyListing:
        core = self._core
        is_current = core.raft.has_quorum and core.state.term == core.raft.term
        doubt = (
            core.log_members.unavailable_reason or 'this robot has no quorum; it may be out of date'
        )
        calibrations = self._calibrations
        robots = core.config.robots
        started = {name: node.fitted.temperature for name, node in calibrations.own.items()}
        return PolicyListing(
            status=Status.DECIDED if is_current else Status.NO_QUORUM,
            reason='' if is_current else doubt,
            swarm=core.config.swarm,
            robot=core.config.robot,
            revision=self._in_force.revision,
            undo_steps=len(self._table.undo_steps),
            subjects={policy.name: self._listed(policy, now_ns) for policy in core.config.policies},
            temperatures={node: each for node, each in started.items() if each and each != 1.0},
            calibrations={robot: calibrations.listed(robot, now_ns) for robot in robots},
            unknown_robots=tuple(x for x in robots if calibrations.started(x, now_ns) is None),
        )

    def _listed(self, started: Policy, now_ns: int) -> SubjectPolicy:
        subject = started.name
        tuned = self._policies.tunings.get(subject, PolicyTuning()).keys
        in_file = file_keys(self._core.config, subject)
        disputed = tuple(key for key in self._differing_keys(started, now_ns) if key not in tuned)
        return SubjectPolicy(
            keys=keys_in_force(self._core.config, self._policies, subject),
            labels_hashes=(started.labels_hash, self._policies.untuned[subject].labels_hash),
            is_tuned=bool(tuned),
            is_disputed=bool(disputed),
            overridden={key: in_file[key] for key in tuned},
            disputed_keys=disputed,
            has_default_expiry=has_default_expiry(started),
            is_protected=subject in protected_subjects(self._core.config),
        )

    def _differing_keys(self, started: Policy, now_ns: int) -> Iterator[str]:
        """Yield the tunable keys in which the file of a voter differs from this robot's."""
        voters = self._core.coordinator.voters.electorate(started.level, now_ns)
        policies = [policy for policy, _ in voters.count_by_policy(started.name, started) if policy]
        for key in TUNABLE_KEYS:
            field = POLICY_FIELDS[key]
            if any(getattr(policy, field) != getattr(started, field) for policy in policies):
                yield key
