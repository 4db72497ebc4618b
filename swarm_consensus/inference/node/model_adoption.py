"""
Adoption of new model parameters in inference_node, tested in a background thread.

Frames never wait for it: this thread builds, warms up and tests the new model, then swaps it in
atomically between two frames.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from queue import Empty, Full, Queue
import threading

from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.turns import start_thread
from swarm_consensus.inference.adoption import Adoption, AdoptionAttempt
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.spec import Spec

WAITING_MAX = 4


@value
class AdoptionRequest:
    """
    Request to test model parameters.

    :param file: .npz file with the parameters.
    :param parameters_hash: expected hash in hex; '' accepts any.
    :param trial_only: test only, and keep the current model.
    :param done: called in the adoption thread with the result.
    """

    file: str
    parameters_hash: str
    trial_only: bool
    done: Callable[[AdoptionAttempt], None]


@dataclass(slots=True)
class AdoptionCounters:
    """
    Adoption statistics since the node was configured.

    :param adopted: number of parameter sets adopted.
    :param refused: number rejected because they did not fit, failed to run or scored too low.
    :param parameters_hash: hex hash of the current parameters; '' for those of the model file.
    :param last_reason: reason for the last rejection.
    :param accuracy: accuracy of the current model on the held-out batch; None if unknown.
    """

    adopted: int = 0
    refused: int = 0
    parameters_hash: str = ''
    last_reason: str = ''
    accuracy: float | None = None


class ModelAdoption:
    """
    The adoption thread, started lazily on the first request.

    :param held_out: see `Adoption`.
    :param margin: see `Adoption`.
    :param swap: called in the thread with the model to use from the next frame on.
    :param failed: called in the thread with an unexpected error, which stops the thread.
    """

    def __init__(
        self,
        spec: Spec,
        held_out: str,
        margin: float,
        swap: Callable[[Network], None],
        failed: Callable[[Exception], None],
    ) -> None:
        self._spec = spec
        self._held_out = held_out
        self._margin = margin
        self._swap = swap
        self._failed = failed
        self.counters = AdoptionCounters()
        self._requests: Queue[AdoptionRequest | None] = Queue(WAITING_MAX)
        self._thread: threading.Thread | None = None
        self._stopping = False

    def put(self, request: AdoptionRequest) -> bool:
        """Queue a request; return False if the queue is full."""
        if self._stopping:
            return False
        try:
            self._requests.put_nowait(request)
        except Full:
            return False
        if self._thread is None:
            self._thread = start_thread('adoption', self._run, self._failed)
        return True

    def stop(self) -> None:
        """Finish the current request, reject the queued ones and join the thread."""
        self._stopping = True
        while True:
            try:
                request = self._requests.get_nowait()
            except Empty:
                break
            if request is not None:
                request.done(AdoptionAttempt(None, 'the node was cleaned up'))
        if self._thread is not None:
            self._requests.put(None)
            self._thread.join()
            self._thread = None

    def _run(self) -> None:
        adoption: Adoption | None = None
        while (request := self._requests.get()) is not None:
            if adoption is None:
                try:
                    adoption = Adoption(self._spec, self._held_out, self._margin)
                except ModelError as error:
                    self._finish_request(request, AdoptionAttempt(None, str(error)))
                    continue
            attempt = adoption.evaluate_file(request.file, request.parameters_hash)
            if attempt.model is not None and not request.trial_only:
                self._swap(attempt.model)
                adoption.on_adopted(attempt)
                self.counters.adopted += 1
                self.counters.parameters_hash = attempt.parameters_hash
                score = attempt.score
                self.counters.accuracy = None if score is None else score.accuracy
            self._finish_request(request, attempt)

    def _finish_request(self, request: AdoptionRequest, attempt: AdoptionAttempt) -> None:
        if attempt.reason:
            self.counters.refused += 1
            self.counters.last_reason = attempt.reason
        request.done(attempt)
