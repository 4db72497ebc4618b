"""
inference_node: turns the data of one sensor into evidence or detections, with any ONNX model.

A reader thread only puts the serialized message in a mailbox. A worker thread takes the newest one,
runs the model and publishes the result (frame_pipeline.py). Inference never blocks the executor,
and onnxruntime releases the GIL while it computes.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import itertools
import sys
from typing import Any

from rclpy.callback_groups import CallbackGroup, MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.task import Future
from rclpy.time import Time

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.host_addresses import AddressWatch
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.patches.image_buffers import keep_image_buffers
from swarm_consensus.core.ros.patches.parking import YieldingFuture
from swarm_consensus.core.ros.sensor_reader import TakenMessage
from swarm_consensus.inference.adoption import AdoptionAttempt
from swarm_consensus.inference.errors import FrameError, ModelError, with_model
from swarm_consensus.inference.finding_kinds import WINDOW_UNUSABLE
from swarm_consensus.inference.loading import Network, load
from swarm_consensus.inference.node.background_engine import BackgroundEngine
from swarm_consensus.inference.node.belief_rate import BeliefRate
from swarm_consensus.inference.node.camera.health import CameraHealth
from swarm_consensus.inference.node.camera.mount import CameraMount
from swarm_consensus.inference.node.cpu.budget import lower_priority
from swarm_consensus.inference.node.cpu.model_runs import ModelRuns
from swarm_consensus.inference.node.diagnostics import InferenceReport, fallback_findings
from swarm_consensus.inference.node.frame_pipeline import FramePipeline
from swarm_consensus.inference.node.model_adoption import AdoptionRequest, ModelAdoption
from swarm_consensus.inference.node.model_following import ModelFollowing, accuracy
from swarm_consensus.inference.node.model_topics import ModelTopics
from swarm_consensus.inference.node.output import ActiveModel, Arrival, InferenceOutput
from swarm_consensus.inference.node.output_factory import make_output
from swarm_consensus.inference.node.sensor_input import SensorInput
from swarm_consensus.inference.node.sensor_views import view_message
from swarm_consensus.inference.node.sensors import TOPICS, Sensor, sensor_for, stamp_and_frame
from swarm_consensus.inference.node.status import FrameStatistics, InferenceStatusTopics
from swarm_consensus.inference.node.validation import TEXT_CHARACTERS_MAX, validate_inference
from swarm_consensus.inference.pushed.offers import FileOffer
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.spec import AUTO, Spec
from swarm_consensus.inference.subjects.questions import grouped
from swarm_consensus.inference.worker import InferenceWorker
from swarm_consensus.srv import AdoptModel

DIAGNOSTICS_PERIOD = 1.0  # s


class InferenceNode(ManagedNode):
    """
    The lifecycle node; see docs/interfaces.md (topics) and docs/parameters.md.

    :param arguments: passed to the rclpy node.
    """

    def __init__(self, **arguments: Any) -> None:
        super().__init__('inference_node', **arguments)
        # Read once per frame and replaced atomically, so a single model processes each frame.
        self._loaded: ActiveModel | None = None
        # The model that the output is set up for; the worker changes it between two frames.
        self._in_use: ActiveModel
        self._adoption: ModelAdoption | None = None
        self._service: Any = None
        self._following: ModelFollowing | None = None
        self._model_topics: ModelTopics | None = None
        self._camera: CameraHealth | None = None
        self._mount: CameraMount | None = None
        self._worker: InferenceWorker[Arrival] | None = None
        self._input: SensorInput | None = None
        self._rate: BeliefRate | None = None
        self._output: InferenceOutput | None = None
        self._status: InferenceStatusTopics | None = None
        self._pipeline: FramePipeline | None = None
        self._timer: Any = None
        self._address_watch: AddressWatch | None = None
        self._engine = BackgroundEngine(self.raise_in_executor)
        # Belief numbering continues when the node is reconfigured.
        self._belief_numbers = itertools.count(1)
        self._settings = NodeParameters(
            self, changed=self._apply_parameters, frozen=lambda: self._loaded is not None
        )
        values = self._settings.declare(INFERENCE_PARAMETERS)
        self._settings.warn_of_unknown()
        self.autostart = bool(values['autostart'])

    # -- from a frame to a result ------------------------------------------------------------------

    def _on_frame(self, taken: TakenMessage) -> bool:
        """Queue a sensor message for the worker, and return whether it was queued."""
        worker = self._worker
        if worker is None or not worker.running:
            return False
        self._frames.restart_input_timeout()
        self._frames.counters.received += 1 + taken.skipped
        self._frames.skipped += taken.skipped
        try:
            message = view_message(self._in_use.sensor.message_type, taken.data)
        except FrameError as error:
            self._frames.counters.malformed += 1
            self._frames.warn(f'frame dropped: {error}')
            return False
        stamp, frame_id = stamp_and_frame(message)
        if stamp is None:
            self._frames.counters.unstamped += 1
            arrival_ns = self.get_clock().now().nanoseconds - taken.age_ns
            stamp = Time(nanoseconds=max(0, arrival_ns)).to_msg()
        stamp_ns = stamp.sec * 1_000_000_000 + stamp.nanosec
        subject = self._subject
        if self._has_subject_per_frame_id and frame_id:
            subject = f'{subject}/{frame_id}'
            if len(subject) > TEXT_CHARACTERS_MAX:
                self._frames.counters.malformed += 1
                self._frames.warn(
                    f'frame dropped: a subject of {len(subject)} characters by its frame_id, '
                    f'{TEXT_CHARACTERS_MAX} are allowed'
                )
                return False
        number = self._frames.counters.received
        worker.put(
            subject, Arrival(message, stamp, stamp_ns, frame_id, subject, taken.data, number)
        )
        return True

    def _resume_reading(self) -> None:
        """Take the frame that waits in DDS, or else the next one."""
        assert self._input is not None
        self._input.reader.resume()

    def process(self, arrival: Arrival) -> None:
        """Fill the model input, run the model and publish; called in the worker's thread."""
        loaded = self._loaded
        assert loaded is not None and self._output is not None and self._pipeline is not None
        if loaded is not self._in_use:
            self._in_use = loaded
            self._output.set_model(loaded.model)
            self._apply_parameters({})
        self._pipeline.process(arrival, loaded)

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        self._robot = values['robot'] or self.get_namespace().rsplit('/', 1)[-1]
        if not self._robot:
            raise StartError(
                'robot is not set and there is no namespace to take it from: set robot to the '
                'name of this robot'
            )
        self._is_detector = values['task'] == 'detection'
        self._subject = '' if self._is_detector else values['subject']
        self._has_subject_per_frame_id = (
            not self._is_detector and values['subject_from'] == 'frame_id'
        )
        try:
            spec = validate_inference(values)
        except ValueError as error:
            raise StartError(str(error)) from None
        try:
            model = load(spec)
        except ModelError as error:
            raise StartError(with_model(error, str(values['model']))) from error
        sensor = sensor_for(model)
        if sensor.read is not None:
            keep_image_buffers()
        self._frames = FrameStatistics(self)
        self._worker = InferenceWorker(
            self.process,
            self.raise_in_executor,
            slots=values['subjects_max'] if self._has_subject_per_frame_id else 1,
            due=self._resume_reading,
        )
        self._adoption = self._make_model_adoption(spec)
        self._loaded = ActiveModel(model, sensor)
        self._in_use = self._loaded
        self._status = InferenceStatusTopics(
            self, self._robot, self._subject, self._frames, tuple(grouped(values['detect']))
        )
        self._output = make_output(
            self,
            self._robot,
            model,
            values,
            self._belief_numbers,
            report_now=self._status.repeat_with,
        )
        self._create_entities(sensor, values, values['topic'] or TOPICS[spec.input])
        assert self._model_topics is not None and self._camera is not None
        self._pipeline = FramePipeline(
            self._output,
            self._frames,
            ModelRuns(self._output, self._worker.hold_until),
            model_topics=self._model_topics,
            camera=self._camera,
            mount=self._mount,
        )
        self._apply_parameters(values)
        self._log_ready(model)

    def activate(self) -> None:
        rate = self._rate
        assert self._worker is not None and rate is not None
        self._frames.restart_input_timeout()
        self._worker.start()
        self._timer.reset()
        # consensus_node may have restarted on the new address, where this node cannot reach it.
        self._address_watch = self.watch_addresses(
            lambda: not rate.has_consensus_node, 'no consensus_node is heard'
        )

    def deactivate(self) -> None:
        assert self._worker is not None
        if self._address_watch is not None:
            self._address_watch.close()
            self._address_watch = None
        self._timer.cancel()
        # Waits for the current run, so that an inactive node publishes nothing.
        self._worker.stop()
        # A frame must not wait in DDS for the next activation.
        self._resume_reading()

    def release(self) -> None:
        self._engine.stop()
        if self._worker is not None:
            self._worker.stop()
            self._worker = None
        for part in (self._model_topics, self._camera, self._mount):
            if part is not None:
                part.destroy()
        self._pipeline = None
        self._model_topics = None
        self._camera = None
        self._mount = None
        if self._adoption is not None:
            self._adoption.stop()
            self._adoption = None
        if self._service is not None:
            self.destroy_service(self._service)
            self._service = None
        if self._following is not None:
            self._following.destroy()
            self._following = None
        if self._timer is not None:
            self.destroy_timer(self._timer)
            self._timer = None
        if self._input is not None:
            self._input.destroy()
            self._input = None
        if self._rate is not None:
            self._rate.destroy()
            self._rate = None
        if self._output is not None:
            self._output.destroy()
            self._output = None
        if self._status is not None:
            self._status.destroy()
            self._status = None
        self._loaded = None

    def _make_model_adoption(self, spec: Spec) -> ModelAdoption:
        values: Mapping[str, Any] = self._settings.values
        return ModelAdoption(
            spec,
            values['held_out'],
            values['trial_margin'],
            self._swap_weights,
            self.raise_in_executor,
        )

    def _create_entities(self, source: Sensor, values: Mapping[str, Any], topic: str) -> None:
        assert self._worker is not None
        group = MutuallyExclusiveCallbackGroup()
        self._input = self._make_input(source, values, topic, group)
        self._rate = BeliefRate(
            self, group, self._robot, self._worker.set_rate_max, beliefs=not self._is_detector
        )
        self._service = self.create_service(
            AdoptModel, '~/adopt_model', self._on_adopt, callback_group=group
        )
        self._camera = CameraHealth(self, group, values, self._input)
        if source.read is not None and values['rotate'] == AUTO:
            self._mount = CameraMount(self, group, values['places_frame'])
        self._model_topics = ModelTopics(
            self, group, values, self._switch_file, lambda: self._apply_parameters({})
        )
        if values['exchange']:
            assert self._adoption is not None
            self._following = ModelFollowing(
                node=self,
                group=group,
                robot=self._robot,
                model=values['exchange'],
                adoption=self._adoption,
                model_hash=self._model_hash,
            )
        # Use the steady clock so that diagnostics continue while a simulation is paused.
        self._timer = self.create_timer(
            DIAGNOSTICS_PERIOD,
            self._publish_diagnostics,
            callback_group=group,
            clock=Clock(clock_type=ClockType.STEADY_TIME),
        )
        self._timer.cancel()

    def _make_input(
        self, source: Sensor, values: Mapping[str, Any], topic: str, group: CallbackGroup
    ) -> SensorInput:
        if values['window']:
            from swarm_consensus.inference.node.any_type.window_input import WindowInput

            return WindowInput(
                self,
                self._in_use.model.preprocessor.buffer.size // len(values['fields']),
                self._on_frame,
                self._frames.restart_input_timeout,
                settings=self._settings,
                group=group,
            )
        return SensorInput(
            self,
            source.message_type,
            topic,
            self._on_frame,
            # Keep only the newest frame, or the newest per object if a tracker sends one for each.
            depth=values['subjects_max'] if self._has_subject_per_frame_id else 1,
            settings=self._settings,
            group=group,
        )

    def _log_ready(self, model: Network) -> None:
        assert self._input is not None and self._status is not None
        info = model.info
        self._status.log_new_findings(fallback_findings(info))
        for warning in info.warnings:
            self.get_logger().warning(warning)
        task = 'detector' if self._is_detector else f'for {self._subject!r}'
        self.get_logger().info(
            f'{info.path.name} ({info.sha256[:12]}) {task}: '
            f'{model.description}, input {list(info.input_shape)} from '
            f'{self._input.topic_name}, on {info.providers[0]}, '
            f'{info.run_time * 1e3:.2f} ms a run'
        )

    # -- in the executor's thread; after a model change, the worker also applies the parameters ---

    def _apply_parameters(self, changed: Mapping[str, Value]) -> None:
        """Apply parameters that may change while the node is active."""
        if self._pipeline is None:
            return
        assert self._output is not None and self._rate is not None and self._input is not None
        values: Mapping[str, Any] = self._settings.values
        overrides = self._model_topics.overrides(self._in_use) if self._model_topics else {}
        self._output.apply_parameters({**values, **overrides})
        self._pipeline.runs.apply_parameters(values)
        self._input.set_input_timeout(values['input_timeout'])
        if 'rate_max' in changed:
            self._rate.set_rate_max(values['rate_max'])

    def _publish_diagnostics(self) -> None:
        assert self._loaded is not None and self._worker is not None
        assert self._adoption is not None and self._input is not None and self._pipeline is not None
        assert self._rate is not None and self._output is not None and self._status is not None
        self._rate.expire_flow_limit()
        self._engine.follow(self._loaded.model.info)
        if self._following is not None:
            self._following.retry_waiting_version()
        self._frames.counters.superseded = self._worker.superseded + self._frames.skipped
        self._frames.counters.lost = self._input.reader.lost
        values: Mapping[str, Any] = self._settings.values
        since_frame_s = self._frames.since_frame_s
        missing = self._input.examine(
            self._frames.counters.received, is_silent=0 < values['input_timeout'] < since_frame_s
        )
        assert self._model_topics is not None and self._camera is not None
        self._model_topics.report(self._loaded)
        if self._mount is not None:
            self._mount.follow()
        blind = self._camera.examine()
        switch = self._model_topics.switch
        dropping = blind.text if blind and self._camera.is_dropping(blind) else ''
        if missing is not None and missing.code == WINDOW_UNUSABLE.code:
            dropping = missing.text
        if switch is not None and switch.is_outdated(self._loaded.model):
            dropping = dropping or 'it waits for the model file that the swarm has chosen'
        report = InferenceReport(
            info=self._loaded.model.info,
            counters=self._frames.counters,
            adoption=self._adoption.counters,
            latency=self._frames.latency,
            preprocess=self._frames.preprocess,
            run=self._frames.run,
            since_frame=since_frame_s,
            input_timeout=values['input_timeout'],
            topic=self._input.topic_name,
            unit=self._output.unit,
            trouble=self._output.take_problem(),
            output=self._output.diagnostic_values(),
            rate_max=values['rate_max'],
            flow_rate=self._rate.flow_hz,
            last_error=self._frames.last_error,
            busy_s=self._worker.busy_s,
            dropping=dropping,
            missing=missing,
            blind=blind,
            over_budget=self._pipeline.runs.finding(),
        )
        self._status.publish(report)

    async def _on_adopt(
        self, request: AdoptModel.Request, response: AdoptModel.Response
    ) -> AdoptModel.Response:
        future: Future[AdoptionAttempt] = YieldingFuture()
        assert self._adoption is not None and self._loaded is not None
        wanted = AdoptionRequest(
            request.file, request.parameters_hash, request.trial_only, future.set_result
        )
        if self._adoption.put(wanted):
            attempt = await future
        else:
            attempt = AdoptionAttempt(None, 'too many trials wait at this node; try again later')
        response.accepted = attempt.model is not None
        response.reason = attempt.reason
        response.parameters_hash = attempt.parameters_hash
        response.accuracy = accuracy(attempt.score)
        response.accuracy_before = accuracy(attempt.before)
        response.model_hash = self._model_hash()
        return response

    def _model_hash(self) -> str:
        return '' if self._loaded is None else self._loaded.model.info.sha256

    # -- in the threads of the adoption and the switch ---------------------------------------------

    def _switch_file(self, model: Network, offer: FileOffer) -> None:
        """Change to another file, to which later calls of `adopt_model` then apply."""
        assert self._adoption is not None
        self._adoption.stop()
        self._set_model(ActiveModel(model, sensor_for(model), offer.overrides(), offer.revision))
        self._adoption = self._make_model_adoption(model.spec)

    def _swap_weights(self, model: Network) -> None:
        """Change to other weights of the same file."""
        assert self._loaded is not None
        self._set_model(
            ActiveModel(model, sensor_for(model), self._loaded.overrides, self._loaded.revision)
        )

    def _set_model(self, loaded: ActiveModel) -> None:
        """Switch models from the next frame on; the current frame keeps the old one."""
        self._loaded = loaded
        model = loaded.model
        self.get_logger().info(
            f'from the next frame on, using model {model.info.sha256[:12]} for {self._subject!r}, '
            f'{model.info.run_time * 1000.0:.2f} ms a run'
        )


def main(arguments: Sequence[str] | None = None) -> int:
    """Run inference_node; returns the exit code."""

    def build() -> InferenceNode:
        lower_priority()
        return InferenceNode()

    return node_main(build, 'inference_node', __doc__, INFERENCE_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
