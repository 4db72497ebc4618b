"""Processes one frame in inference_node: decode, check, run the model and publish."""

from __future__ import annotations

import time

from swarm_consensus.inference.errors import (
    FrameError,
    InvalidOutputError,
    NonFiniteOutputError,
    describe_error,
)
from swarm_consensus.inference.node.camera.health import CameraHealth
from swarm_consensus.inference.node.camera.mount import CameraMount
from swarm_consensus.inference.node.cpu.model_runs import ModelRuns
from swarm_consensus.inference.node.model_topics import ModelTopics
from swarm_consensus.inference.node.output import ActiveModel, Arrival, InferenceOutput
from swarm_consensus.inference.node.status import FrameStatistics
from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.preprocess import ImagePreprocessor


class FramePipeline:
    """Processes the frames of a configured node, in the worker's thread."""

    def __init__(
        self,
        output: InferenceOutput,
        frames: FrameStatistics,
        runs: ModelRuns,
        *,
        model_topics: ModelTopics,
        camera: CameraHealth,
        mount: CameraMount | None,
    ) -> None:
        self.runs = runs
        self._output = output
        self._frames = frames
        self._model_topics = model_topics
        self._camera = camera
        self._mount = mount

    def process(self, arrival: Arrival, loaded: ActiveModel) -> None:
        """Process a frame and publish its result, or count it as dropped or skipped."""
        with self.runs.charged():
            self._output.on_inference_start(arrival)
            begun_s = time.perf_counter()
            try:
                checked = self._fill_input(arrival, loaded)
            except FrameError as error:
                self._frames.counters.malformed += 1
                self._frames.warn(f'frame dropped: {error}')
                return
            if checked is not None:
                self._frames.preprocess.add(time.perf_counter() - begun_s)
                self._run_and_publish(checked, loaded)

    def _fill_input(self, arrival: Arrival, loaded: ActiveModel) -> Arrival | None:
        """Return the frame with the result of its check, or None if the model must not run."""
        if self._mount is not None and isinstance(loaded.model.preprocessor, ImagePreprocessor):
            loaded.model.preprocessor.turns = self._mount.turns(arrival.frame_id)
        self._model_topics.tune_pixels(loaded)
        content = loaded.sensor.decode(arrival.message)
        pixels = content if isinstance(content, Pixels) else None
        if (checked := self._camera.checked(arrival, pixels)) is None:
            self._frames.counters.blind += 1
            return None
        if pixels is not None and self.runs.can_skip(checked, pixels, loaded.model):
            self._frames.counters.unchanged += 1
            self._output.on_unchanged(checked)
            return None
        loaded.sensor.fill(content)
        if (switch := self._model_topics.switch) is not None:
            switch.usable_message = arrival.serialized
            if switch.is_outdated(loaded.model):
                return None
        if loaded.sensor.warning and (warning := loaded.sensor.warning(arrival.message)):
            self._frames.warn(warning)
        return checked

    def _run_and_publish(self, arrival: Arrival, loaded: ActiveModel) -> None:
        begun_s = time.perf_counter()
        try:
            answer = self.runs.run(loaded.model)
        except Exception as error:  # noqa: BLE001 -- onnxruntime's errors have no common type
            self._frames.counters.failed += 1
            self._frames.warn(f'the model failed: {describe_error(error)}')
            return
        self._frames.run.add(time.perf_counter() - begun_s)
        try:
            latency_s = self._output.publish(arrival, loaded, answer)
        except NonFiniteOutputError as error:
            self._frames.counters.non_finite += 1
            self._frames.warn(f'answer dropped: {error}')
            return
        except InvalidOutputError as error:
            self._frames.counters.invalid += 1
            self._frames.warn(f'answer dropped: {error}')
            return
        self.runs.on_published(arrival)
        self._frames.counters.published += 1
        self._frames.latency.add(latency_s)
