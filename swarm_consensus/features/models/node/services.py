"""
Model exchange in consensus_node: services, topics and deciding on new versions.

One robot creates a version, tests it on its own inference nodes and proposes it on the subject
`model/<name>`. The proposal names the base revision, so one of two concurrent proposals is
rejected. Every robot then computes or fetches the decided version.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable
from pathlib import Path
from typing import Any, ClassVar, get_args

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from rclpy.task import Future

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import (
    DecisionReadRequest,
    ProposeRequest,
    ProposeResponse,
)
from swarm_consensus.core.decide.values.types import Decision, Level, Status, no_answer
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros import convert
from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.features.models.messages import (
    ModelApplied,
    ModelCheckRequest,
    ModelChunksUsed,
    ModelJob,
    ModelMergeRequest,
    ModelMergeResponse,
    ModelReady,
    ModelReport,
)
from swarm_consensus.features.models.node.config import models_from, trials_from
from swarm_consensus.features.models.node.worker import Candidate, ModelWorker, SharedModel
from swarm_consensus.features.models.protocol.contributions import ContributionManifest
from swarm_consensus.features.models.runtime.feature import SUBJECT_PREFIX
from swarm_consensus.msg import ModelTrial, ModelVersion
from swarm_consensus.srv import ContributeModel, MergeModel, ReadModel

# Decision timeout for automatic merges.
MERGE_TIMEOUT_S = 10.0
# The first read of a model waits this long for a quorum.
CONFIRM_NS = 5 * SECOND
TRIAL_RESEND_S = 1.0
CHOICE_CHARACTERS = 16
# Maximum number of concurrent contributions; each may take megabytes.
CONTRIBUTIONS_MAX = 4

ModelOutput = (
    ModelJob | ModelReady | ModelChunksUsed | ModelApplied | ModelReport | ModelMergeResponse
)


class _Trials:
    """Trial results from the inference nodes for one candidate."""

    def __init__(self, expected: frozenset[str]) -> None:
        self.missing = set(expected)
        # Reason for rejecting the candidate; '' if it is accepted.
        self.outcome: Future[str] = YieldingFuture()


class ModelServices(NodePart):
    """
    Node part for the model exchange.

    :param models: models that this robot shares.
    :param trials: names of the local inference nodes that test new versions, by model.
    """

    outputs: ClassVar[tuple[type, ...]] = get_args(ModelOutput)

    def __init__(
        self,
        context: PartContext,
        models: tuple[SharedModel, ...],
        trials: dict[str, frozenset[str]],
    ) -> None:
        super().__init__(context)
        self._robot = context.config.robot
        self._disk = context.disk
        self._expected = trials
        self._worker = ModelWorker(self._robot, models, context.failed)
        self._contributing = 0
        self._trials: dict[str, _Trials] = {}
        # Callers waiting for the merge in progress, by model; a request may be retried.
        self._merging: dict[str, list[Future[MergeModel.Response]]] = {}
        self._newest: dict[str, ModelVersion] = {}
        # The models whose parameters have been current at some time since the activation.
        self._confirmed: set[str] = set()
        reliable = reliable_qos(10)
        # One message per model. All are republished when one changes, so none drops out of the
        # history.
        latched = latched_qos(len(models))
        self._versions = self._advertise(ModelVersion, 'model_version', latched)
        self._candidates = self._advertise(ModelVersion, 'model_candidate', reliable)
        self._diagnostics = self._advertise(DiagnosticArray, '/diagnostics', reliable)
        self._subscribe(ModelTrial, 'model_trial', self._on_trial, reliable)
        self._serve(ContributeModel, 'contribute_model', self._on_contribute)
        self._serve(ReadModel, 'read_model', self._on_read)
        self._serve(MergeModel, 'merge_model', self._on_merge)

    # -- activation -------------------------------------------------------------------------------

    def begin(self, driver: Driver) -> None:
        """Start the model worker."""
        super().begin(driver)
        self._newest.clear()
        self._confirmed.clear()
        self._worker.begin(driver.put)

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Return the models and the chunks stored in the directory."""
        chunks = self._worker.open(folder / 'models', incarnation, self._disk)
        return {'models': self._worker.setups, 'chunks': chunks}

    def end(self) -> None:
        """Stop after the work in progress."""
        super().end()
        for trials in tuple(self._trials.values()):
            if not trials.outcome.done():
                trials.outcome.set_result(INACTIVE)
        self._worker.end()

    # -- from the runtime, in its thread ----------------------------------------------------------

    def deliver(self, output: ModelOutput) -> None:
        """Pass a request from the runtime to the worker."""
        submit = self._worker.submit
        if isinstance(output, ModelJob):
            job = output
            submit(lambda: self._made(self._worker.make(job)))
        elif isinstance(output, ModelReady):
            ready = output
            submit(lambda: self._ready(ready))
        elif isinstance(output, ModelChunksUsed):
            used = output.chunks
            submit(lambda: self._worker.clean_up(used))
        elif isinstance(output, ModelApplied):
            model, version = output.model, output.version
            submit(lambda: self._worker.applied(model, version))
        elif isinstance(output, ModelReport):
            self._report(output)
        elif output.key:
            self._requests.respond(output)
        else:
            self._node.get_logger().warning(f'cannot create a model version: {output.reason}')

    def _report(self, report: ModelReport) -> None:
        array_ = DiagnosticArray()
        array_.header.stamp = self._node.get_clock().now().to_msg()
        name = self._node.get_fully_qualified_name()
        array_.status = [
            DiagnosticStatus(
                level=DiagnosticStatus.OK if each.ready else DiagnosticStatus.WARN,
                name=f'{name}: model {each.name}',
                message=f'revision {each.revision} is here'
                if each.ready
                else f'revision {each.revision} is not here yet',
                hardware_id=self._robot,
                values=[
                    KeyValue(key=key, value=str(value))
                    for key, value in {
                        'revision': each.revision,
                        'parameters_hash': each.parameters,
                        'contributions of': ' '.join(each.known),
                        'contributions here': each.here,
                        'refused': each.refused,
                        'blobs wanted': report.wanted,
                        'chunks received': report.chunks.received,
                        'chunks served': report.chunks.served,
                        'chunks with a wrong hash': report.chunks.wrong_hash,
                        'chunks not asked for': report.chunks.unasked,
                        'chunks not served': report.chunks.not_served,
                        'chunks late': report.chunks.timeouts,
                        'blobs malformed': report.chunks.malformed,
                        'chunks without room': report.no_room,
                    }.items()
                ],
            )
            for each in report.models
        ]
        self._diagnostics.publish(array_)

    # -- in the worker thread ----------------------------------------------------------------------

    def _made(self, candidate: Candidate | None) -> None:
        if candidate is None:
            return
        if candidate.key:
            self._requests.respond(candidate)
        elif self._node.executor is not None:
            self._node.executor.create_task(self._decide_by_itself, candidate)

    def _ready(self, output: ModelReady) -> None:
        try:
            file = self._worker.ready(output)
            _, _, architecture = self._worker.in_force(output.model)
        except ParametersError as error:
            self._node.get_logger().warning(f'model {output.model}: {error}')
            return
        ready = output.ready
        contributors = [] if ready.version is None else ready.version.contributions
        self._newest[output.model] = ModelVersion(
            stamp=self._node.get_clock().now().to_msg(),
            model=output.model,
            candidate=False,
            revision=ready.revision,
            parameters_hash=ready.result.root.hex(),
            architecture_hash=architecture,
            file=str(file),
            contributors=[manifest.robot for manifest in contributors],
        )
        for message in self._newest.values():
            self._versions.publish(message)
        self._node.get_logger().info(
            f'model {output.model}: revision {ready.revision}, parameters '
            f'{ready.result.root.hex()[:12]}'
        )

    async def _in_worker(self, work: Callable[[], Any]) -> Any:
        """Run a function in the worker thread; return its result or raise its error."""
        future: Future[Any] = YieldingFuture()

        def done() -> None:
            try:
                result, error = work(), None
            except ParametersError as problem:
                result, error = None, problem
            future.set_result((result, error))

        self._worker.submit(done)
        result, error = await future
        if error is not None:
            raise error
        return result

    # -- services ---------------------------------------------------------------------------------

    async def _on_contribute(
        self, request: ContributeModel.Request, response: ContributeModel.Response
    ) -> ContributeModel.Response:
        try:
            if self._driver is None:
                raise ParametersError(INACTIVE)
            if self._contributing >= CONTRIBUTIONS_MAX:
                raise ParametersError('too many contributions are queued on this robot')
            data = request.arrays.tobytes()
            self._contributing += 1
            try:
                manifest: ContributionManifest = await self._in_worker(
                    lambda: self._worker.contribute(
                        request.model, data, request.base, request.weight
                    )
                )
            finally:
                self._contributing -= 1
        except ParametersError as error:
            response.reason = str(error)
            return response
        response.accepted = True
        response.version = manifest.version
        response.base = manifest.base.hex()
        return response

    async def _on_read(
        self, request: ReadModel.Request, response: ReadModel.Response
    ) -> ReadModel.Response:
        try:
            if self._driver is None:
                raise ParametersError(INACTIVE)
            if request.model not in self._confirmed:
                await self._confirm(request.model)
            ready, data, architecture = await self._in_worker(lambda: self._read(request.model))
        except ParametersError as error:
            response.reason = str(error)
            return response
        self._confirmed.add(request.model)
        response.found = True
        response.revision = ready.revision
        response.parameters_hash = ready.result.root.hex()
        response.architecture_hash = architecture
        response.arrays = array('B', data)
        return response

    async def _confirm(self, model: str) -> None:
        """
        Catch up with the swarm. A robot starts with the file's parameters, whatever was decided.

        :raises ParametersError: the robot does not know the current parameters.
        """
        read = await self._ask(
            lambda key: DecisionReadRequest(
                key,
                SUBJECT_PREFIX + model,
                from_index=0,
                count_max=1,
                linearizable=True,
                timeout_ns=CONFIRM_NS,
            )
        )
        if read is not None and read.status is not Status.DECIDED:
            raise ParametersError(f'the current revision is not known yet: {read.reason}')
        checked = await self._ask(lambda key: ModelCheckRequest(key, model))
        if reason := INACTIVE if checked is None else checked.reason:
            raise ParametersError(reason)

    def _read(self, model: str) -> tuple[Any, bytes, str]:
        ready, file, architecture = self._worker.in_force(model)
        try:
            return ready, file.read_bytes(), architecture
        except OSError as error:
            raise ParametersError(f'{file} cannot be read: {error.strerror}') from error

    async def _on_merge(
        self, request: MergeModel.Request, response: MergeModel.Response
    ) -> MergeModel.Response:
        waiting = self._merging.get(request.model)
        if waiting is not None:
            future: Future[MergeModel.Response] = YieldingFuture()
            waiting.append(future)
            return await future
        self._merging[request.model] = []
        try:
            await self._merge(request, response)
        finally:
            for each in self._merging.pop(request.model):
                each.set_result(response)
        return response

    async def _merge(self, request: MergeModel.Request, response: MergeModel.Response) -> None:
        subject = SUBJECT_PREFIX + request.model
        answer = await self._ask(
            lambda key: ModelMergeRequest(key, request.model, request.contributions_min)
        ) or ModelMergeResponse(0, INACTIVE)
        if isinstance(answer, ModelMergeResponse):
            decision = _refused(subject, answer.reason)
        else:
            decision = await self._decide(answer, request.timeout)
            response.contributors = [each.robot for each in answer.version.contributions]
        response.decision = convert.decision_to_message(
            decision, self._node.get_clock().now().to_msg()
        )

    # -- deciding on a version ---------------------------------------------------------------------

    async def _decide_by_itself(self, candidate: Candidate) -> None:
        decision = await self._decide(candidate, MERGE_TIMEOUT_S)
        if decision.status is not Status.DECIDED:
            self._node.get_logger().warning(
                f'a version of model {candidate.model} was not decided: '
                f'{decision.status.name} {decision.reason}'
            )

    async def _decide(self, candidate: Candidate, timeout: float) -> Decision:
        subject = SUBJECT_PREFIX + candidate.model
        objection = await self._try(candidate, timeout)
        if objection:
            return _refused(subject, objection)
        answer: ProposeResponse = await self._requests.change(
            lambda key: ProposeRequest(
                key=key,
                subject=subject,
                choice=candidate.version.result.root.hex()[:CHOICE_CHARACTERS],
                value=candidate.version.encoded(),
                expected_revision=candidate.revision,
                request_id='',
                timeout_ns=duration_ns(timeout),
            ),
            lambda *why: ProposeResponse(0, no_answer(subject, Level.COMMITTED, *why)),
        )
        return answer.decision

    async def _try(self, candidate: Candidate, timeout: float) -> str:
        """Test a version on the local inference nodes; return the rejection reason or ''."""
        expected = self._expected[candidate.model]
        if not expected:
            return ''
        version = candidate.version
        name = version.result.root.hex()
        if name in self._trials:
            return 'the same version is being tried already'
        trials = self._trials[name] = _Trials(expected)

        def late() -> None:
            if not trials.outcome.done():
                trials.outcome.set_result(
                    f'no answer to the trial from {", ".join(sorted(trials.missing))} within '
                    f'{timeout:g} s'
                )

        message = ModelVersion(
            stamp=self._node.get_clock().now().to_msg(),
            model=candidate.model,
            candidate=True,
            revision=candidate.revision,
            parameters_hash=name,
            architecture_hash=version.architecture.hex(),
            file=str(candidate.file),
            contributors=[each.robot for each in version.contributions],
        )
        # Resend the candidate, because requests and results published before discovery are lost.
        timers = [
            self._node.create_timer(TRIAL_RESEND_S, lambda: self._candidates.publish(message)),
            self._node.create_timer(max(timeout, 0.001), late),
        ]
        self._candidates.publish(message)
        try:
            outcome: str = await trials.outcome
            return outcome
        finally:
            for timer in timers:
                self._node.destroy_timer(timer)
            self._trials.pop(name, None)

    def _on_trial(self, trial: ModelTrial) -> None:
        trials = self._trials.get(trial.parameters_hash)
        if trials is None or not trial.candidate or trials.outcome.done():
            return
        if not trial.accepted:
            trials.outcome.set_result(f'{trial.node} refuses it: {trial.reason}')
            return
        trials.missing.discard(trial.node.rpartition('/')[2])
        if not trials.missing:
            trials.outcome.set_result('')


def model_services(context: PartContext) -> ModelServices | None:
    """
    Return the node part for models, or None if the robot shares none.

    :raises StartError: the node parameters for models are invalid.
    """
    try:
        models, trials = models_from(context.values), trials_from(context.values)
    except ValueError as error:
        raise StartError(str(error)) from None
    if models and context.config.guest:
        # The current version is recorded in the log, which a guest does not have.
        context.node.get_logger().info(
            'a guest of the swarm does not take part in the model exchange'
        )
        return None
    return ModelServices(context, models, trials) if models else None


def _refused(subject: str, reason: str) -> Decision:
    return no_answer(subject, Level.COMMITTED, Status.REFUSED, reason)
