"""
Follows the swarm's choice of a model file, in a thread beside the running model.

A file is loaded into this process only after it has worked in another one. A candidate is accepted
only once it is loaded, so the switch to it cannot fail.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
import threading
from typing import Any

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.storage.turns import start_thread
from swarm_consensus.inference.accelerators.engine import missing_engine
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.labels import distinct
from swarm_consensus.inference.loading import Network, load
from swarm_consensus.inference.node.trial_process import TrialRequest, TrialResult, run_trial
from swarm_consensus.inference.node.tuned_keys import TunedKeys
from swarm_consensus.inference.pushed.offers import (
    BUILDING_ENGINE,
    FileOffer,
    ModelAssignment,
    RunnerStatus,
)
from swarm_consensus.inference.pushed.preprocessing import (
    FilePreprocessing,
    spec_of,
    unreadable_report,
)

# A trial takes the messages of this time, up to a number and a size.
SAMPLING_S = 3.0
SAMPLES_MAX = 20
SAMPLE_BYTES_MAX = 32 << 20
# The pause before the file in force is tried again after a failure.
RETRY_S = 60.0


class ModelSwitch:
    """
    The thread, from construction until `stop`.

    :param values: the parameters of the node.
    :param swap: called in the thread with the next model, and its offer.
    :ivar status: the report for consensus_node, without the fields of the running model.
    :ivar usable_message: the newest serialized message that is valid, and was not dropped as blind.
    """

    def __init__(
        self,
        status: RunnerStatus,
        values: Mapping[str, Any],
        tuned: TunedKeys,
        assignment: ModelAssignment,
        swap: Callable[[Network, FileOffer], None],
        failed: Callable[[Exception], None],
    ) -> None:
        self.status = status
        self.usable_message: bytes | None = None
        self._values = values
        self._tuned = tuned
        self._swap = swap
        self._assignment = assignment
        self._running = FileOffer()
        # The accepted candidate, by revision.
        self._prepared: dict[int, Network] = {}
        # `RunnerStatus.preprocessing` by revision, for the files that run or may run next.
        self._preprocessing: dict[int, str] = {}
        # After a restart, the file of swarm.yaml must not stand in for one that is on the disk.
        self._is_starting = bool(assignment.current.path)
        self._changed = threading.Event()
        self._stopping = threading.Event()
        self._thread = start_thread('model switch', self._run, failed)

    def assign(self, assignment: ModelAssignment) -> None:
        """Set the files to run and to try, and wake the thread if they have changed."""
        if assignment != self._assignment:
            self._assignment = assignment
            self._changed.set()

    def is_outdated(self, model: Network) -> bool:
        """Return whether the results of a model must be dropped, since its labels are replaced."""
        labels = self._assignment.current.labels
        if labels and model.spec.select:
            labels = tuple(distinct(labels))
        is_replaced = labels != model.spec.labels if labels else bool(self._running.labels)
        return self._is_starting or is_replaced

    def preprocessing_of(self, model: Network, revision: int) -> str:
        """Return `RunnerStatus.preprocessing` for the running model."""
        if revision == 0 and revision not in self._preprocessing:
            try:
                report = FilePreprocessing(self._values, FileOffer()).report(model)
            except (ModelError, ValueError) as error:
                report = unreadable_report(error)
            self._preprocessing[0] = report
        return self._preprocessing.get(revision, '')

    def stop(self) -> None:
        """End a trial, and join the thread."""
        self._stopping.set()
        self._changed.set()
        self._thread.join()

    def _run(self) -> None:
        while not self._stopping.is_set():
            assignment = self._assignment
            self._switch_to(assignment.current)
            self._is_starting = False
            candidate = assignment.candidate
            if candidate is None or candidate.revision != self.status.tried:
                self._prepared.clear()
                if candidate is not None and candidate.path:
                    self._try_candidate(candidate, assignment.time_max_s)
            self._changed.wait(RETRY_S if self.status.problem else None)
            self._changed.clear()

    def _switch_to(self, offer: FileOffer) -> None:
        problem = ''
        is_here = offer.path or not offer.revision
        if is_here and offer.revision != self._running.revision:
            model = self._prepared.pop(offer.revision, None)
            if model is None:
                model, problem = self._load(offer, None)
            if model is not None and self._is_wanted(offer):
                self._swap(model, offer)
                self._running = offer
        self.status = replace(self.status, problem=problem)

    def _try_candidate(self, offer: FileOffer, time_max_s: float) -> None:
        self.status = replace(self.status, verdict='')
        model, text = self._load(offer, time_max_s)
        if not self._is_wanted(offer):
            return
        if model is not None:
            self._prepared[offer.revision] = model
        self.status = replace(
            self.status, tried=offer.revision, accepted=model is not None, verdict=text
        )

    def _is_wanted(self, offer: FileOffer) -> bool:
        assignment = self._assignment
        return offer in (assignment.current, assignment.candidate) and not self._stopping.is_set()

    def _load(self, offer: FileOffer, time_max_s: float | None) -> tuple[Network | None, str]:
        """Return a model and its measurements, or None and why. A time limit asks to compare it."""
        model = None
        try:
            model, text = self._checked_model(offer, time_max_s)
        except (ModelError, OSError, ValueError) as error:
            text = str(error)
        if offer.path:
            text = text.replace(offer.path, Path(offer.path).name)
        return model, text

    def _checked_model(self, offer: FileOffer, time_max_s: float | None) -> tuple[Network, str]:
        file = FilePreprocessing(self._values, offer)
        result = (
            self._run_trial(offer, file, time_max_s) if offer.revision else TrialResult(True, '')
        )
        if not result.accepted:
            raise ModelError(file.with_source(result.text))
        model = load(spec_of(file.values))
        if time_max_s is not None:
            file.check_model(model, self._running_file())
        needed = {0, self._running.revision, *self._prepared}
        reports = {x: text for x, text in self._preprocessing.copy().items() if x in needed}
        self._preprocessing = reports | {offer.revision: file.report(model)}
        return model, f'{result.text}; {file.describe(model)}'

    def _running_file(self) -> FilePreprocessing | None:
        try:
            return FilePreprocessing(self._values, self._running)
        except (ModelError, ValueError):
            # A broken file must not block its own replacement; the trial reports it.
            return None

    def _running_values(self) -> dict[str, Any]:
        file = self._running_file()
        values = file.values if file else {**self._values, **self._running.overrides()}
        # The verdict then names a tuned key that the new file will not get.
        return values | self._tuned.overrides(is_pushed=bool(self._running.revision))

    def _run_trial(
        self, offer: FileOffer, file: FilePreprocessing, time_max_s: float | None
    ) -> TrialResult:
        for setting in ('model_hash', 'exchange'):
            if self._values[setting]:
                return TrialResult(False, f'`{setting}` in swarm.yaml ties this node to its file')
        running = None
        if time_max_s is not None:
            # A node that is behind cannot tell what is in force.
            if self._running.revision == self._assignment.current.revision:
                file.check_kept(self._preprocessing.get(self._running.revision, offer.kept))
            self._build_engine(offer, file.values)
            running = self._running_values()
        request = TrialRequest(
            new=file.values,
            running=running,
            original=dict(self._values),
            messages=self._collect_samples(1 if time_max_s is None else SAMPLES_MAX),
            time_max_s=time_max_s or 0.0,
            stated=tuple(file.stated),
        )
        return run_trial(request, lambda: self._is_wanted(offer))

    def _build_engine(self, offer: FileOffer, values: Mapping[str, Any]) -> None:
        """Build a candidate's engine, so that its trial measures it on TensorRT."""
        if engine := missing_engine(spec_of(values)):
            self.status = replace(self.status, verdict=BUILDING_ENGINE)
            # After a failure, the trial uses the next provider, and reports the cause.
            engine.build(lambda: self._is_wanted(offer))
            self.status = replace(self.status, verdict='')

    def _collect_samples(self, count: int) -> list[bytes]:
        """Collect distinct live messages; fewer than `count` if the sensor is slow."""
        samples: list[bytes] = []
        last = None
        for _ in range(count):
            if (
                self._stopping.wait(SAMPLING_S / SAMPLES_MAX)
                or sum(map(len, samples)) > SAMPLE_BYTES_MAX
            ):
                break
            message = self.usable_message
            if message is not None and message is not last:
                samples.append(message)
                last = message
        return samples
