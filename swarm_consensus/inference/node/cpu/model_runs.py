"""Which frames the model of an inference_node runs on: the CPU budget, and still scenes."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
import time
from typing import Any

from numpy.typing import NDArray

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.inference.accelerators.providers import CPU
from swarm_consensus.inference.finding_kinds import MODELS_OVER_BUDGET
from swarm_consensus.inference.images.changes import small_copy
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.node.cpu.budget import PROCESS_BUDGET, usable_cores
from swarm_consensus.inference.node.cpu.still_scene import RUN_S_MIN, StillScene
from swarm_consensus.inference.node.output import Arrival, InferenceOutput
from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.preprocess import ImagePreprocessor

# A subject is too slow at this many periods of `rate_min`: a third of its evidence's lifetime.
SLOW_PERIODS = 2
# How long the finding stays after the last slow run, so that it does not flap.
FINDING_S = 10.0


class ModelRuns:
    """
    The worker's thread calls all methods but `apply_parameters` and `finding`.

    :param hold_until: as in `InferenceWorker`.
    """

    def __init__(self, output: InferenceOutput, hold_until: Callable[[float], None]) -> None:
        self._output = output
        self._hold_until = hold_until
        self._cpu_share = 1.0
        self._rate_min_hz = 1.0
        self._may_skip = False
        self._scene = StillScene()
        self._cells: NDArray[Any] | None = None
        # Estimated CPU time of onnxruntime's thread pool for the current frame.
        self._pool_cpu_s = 0.0
        self._slow_period_s = 0.0
        self._slow_until_s = 0.0

    def apply_parameters(self, values: Mapping[str, Any]) -> None:
        """Apply the parameters; since they may change the result, the next image gets a run."""
        if values['cpu_share'] != self._cpu_share:
            self._hold_until(0.0)
        self._cpu_share = values['cpu_share']
        self._rate_min_hz = values['rate_min']
        # The crops of a tracker show different objects in turn.
        self._may_skip = values['subject_from'] == 'fixed'
        self._scene = StillScene()

    @contextmanager
    def charged(self) -> Iterator[None]:
        """Charge the work on one frame to the budget, and hold the next frame if it is spent."""
        begun_s = time.monotonic()
        begun_cpu_s = time.thread_time()
        self._pool_cpu_s = 0.0
        yield
        if self._cpu_share >= 1.0:
            return
        now_s = time.monotonic()
        cpu_s = time.thread_time() - begun_cpu_s + self._pool_cpu_s
        next_s = PROCESS_BUDGET.charge(self, cpu_s, self._cpu_share * usable_cores(), now_s)
        self._hold_until(next_s)
        if next_s > now_s and next_s - begun_s > SLOW_PERIODS / self._rate_min_hz:
            self._slow_period_s = next_s - begun_s
            self._slow_until_s = next_s + FINDING_S

    def run(self, model: Network) -> Any:
        """Run the model, and raise its errors."""
        begun_cpu_s = time.thread_time()
        answer = model.run()
        if model.info.providers == (CPU,):
            # Upper bound: each pool thread was busy for as long as this thread.
            threads = min(model.spec.threads_intra or usable_cores(), usable_cores())
            self._pool_cpu_s = (threads - 1) * (time.thread_time() - begun_cpu_s)
        return answer

    def can_skip(self, arrival: Arrival, pixels: Pixels, model: Network) -> bool:
        """Return whether an image needs no run; may raise FrameError."""
        self._cells = None
        period_s = self._output.still_period_s(1.0 / self._rate_min_hz)
        if not (self._may_skip and period_s and model.info.run_time >= RUN_S_MIN):
            return False
        assert isinstance(model.preprocessor, ImagePreprocessor)
        self._cells = small_copy(pixels, model.preprocessor.placement_of(pixels.geometry))
        if arrival.is_repeat or arrival.is_blind:
            # Such an image may give no belief, so a later one should renew them.
            period_s *= 2
        return self._scene.can_skip(self._cells, arrival.stamp_ns, arrival.number, period_s)

    def on_published(self, arrival: Arrival) -> None:
        """Record that the output has the result of the last frame."""
        if self._cells is not None:
            self._scene.on_result(self._cells, arrival.stamp_ns, self._output.result)

    def finding(self) -> Finding | None:
        """Return the finding if the budget has lately made this node too slow."""
        if time.monotonic() >= self._slow_until_s or self._cpu_share >= 1.0:
            return None
        return MODELS_OVER_BUDGET.finding(
            f'the CPU budget (cpu_share: {self._cpu_share:g}) allows this model one run in '
            f'{self._slow_period_s:.1f} s, so answers are late or expire',
            MODELS_OVER_BUDGET.fix,
        )
