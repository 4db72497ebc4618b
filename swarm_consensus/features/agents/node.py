"""
agent_node: asks a language model about a subject and publishes its answer as a belief.

The model runs behind an OpenAI-compatible endpoint. Its input comes from a camera, the robots'
memories, or both. A worker thread waits for the endpoint; a failed request yields no evidence.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Mapping, Sequence
from functools import partial
import itertools
import math
import sys
import time
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
import numpy as np
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions
from sensor_msgs.msg import CompressedImage, Image

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.api.base_client import BaseClient
from swarm_consensus.core.client.attributes import methods_of
from swarm_consensus.core.decide.beliefs.belief_problems import seconds
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.inference_status import inference_status
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.sensor_subscription import SensorSubscription
from swarm_consensus.core.ros.silent_topics import SilentTopics, findings_value
from swarm_consensus.features.agents.judge.endpoint import ChatEndpoint
from swarm_consensus.features.agents.judge.judge import EndpointError, Judge
from swarm_consensus.features.agents.judge.learner import CalibratedJudge, UselessAnswersError
from swarm_consensus.features.agents.judge.question import Case
from swarm_consensus.features.agents.judge.replies import AnswerError
from swarm_consensus.features.agents.judge.settings import JUDGE_PARAMETERS
from swarm_consensus.features.agents.judge.validation import PIXELS_MAX, validate_judge
from swarm_consensus.features.mapping.recall.client import Memories, MemoryList, RecalledMemory
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.node.sensors import stamp_and_frame
from swarm_consensus.inference.pixels import read_image
from swarm_consensus.inference.worker import InferenceWorker
from swarm_consensus.msg import Belief

LOOK_S = 0.1
REPORT_S = 1.0
# Interval before the same warning is logged again.
REMINDER_S = 300.0
DEPTH = 10
KINDS = {'image': Image, 'compressed_image': CompressedImage}
TOPICS = {'image': 'image', 'compressed_image': 'image/compressed'}
# Errors that affect only one judgement.
TROUBLES = (AnswerError, EndpointError, FrameError, UselessAnswersError)


@value
class Matter:
    """
    Input of one judgement.

    :param stamp: time of the observation.
    :param picture: image message, or None.
    """

    stamp: Time
    frame_id: str
    picture: Any
    notes: tuple[str, ...]


class AgentNode(ManagedNode):
    """
    Lifecycle node that queries the model; see docs/agents.md.

    :param arguments: passed to the rclpy node.
    """

    def __init__(self, **arguments: Any) -> None:
        super().__init__('agent_node', **arguments)
        self._endpoint: ChatEndpoint | None = None
        self._settings = NodeParameters(self, frozen=lambda: self._endpoint is not None)
        values = self._settings.declare(JUDGE_PARAMETERS)
        self._settings.warn_of_unknown()
        self.autostart = bool(values['autostart'])
        self._entities: list[Callable[[], object]] = []
        self._worker: InferenceWorker[Matter] | None = None
        self._client: BaseClient | None = None
        self._camera: SensorSubscription | None = None
        # Belief sequence numbers continue after the node is reconfigured.
        self._numbers = itertools.count(1)

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        robot = values['robot'] or self.get_namespace().rpartition('/')[2]
        if not robot:
            raise StartError('robot is not set: set it to the name of this robot')
        self._robot, self._subject = robot, values['subject']
        self._labels: list[str] = values['labels']
        self._said: dict[str, float] = {}
        self._warned, self._trouble, self._last = False, '', ''
        self._picture: Any = None
        endpoint = self._judge_of(values)
        self._belief = Belief(
            robot=robot,
            subject=self._subject,
            labels=self._labels,
            labels_hash=labels_hash(self._labels),
        )
        group = MutuallyExclusiveCallbackGroup()
        self._beliefs = self._advertise(Belief, 'belief')
        self._states = self._advertise(DiagnosticStatus, 'inference_status')
        self._silent_topics = SilentTopics(self)
        self._diagnostics = self._advertise(DiagnosticArray, '/diagnostics', overridable=False)
        if values['input'] != 'none':
            self._camera = SensorSubscription(
                self,
                KINDS[values['input']],
                values['topic'] or TOPICS[values['input']],
                self._on_picture,
                depth=1,
                reliability=values['reliability'],
                settings=self._settings,
                group=group,
            )
            self._entities.append(self._camera.destroy)
        if values['recall']:
            self._client = BaseClient(self)
            self._entities.append(self._client.close)
        # Use the steady clock, because the endpoint runs in real time.
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        for period_s, callback in ((LOOK_S, self._look), (REPORT_S, self._report)):
            timer = self.create_timer(period_s, callback, callback_group=group, clock=clock)
            self._entities.append(partial(self.destroy_timer, timer))
        self._worker = InferenceWorker(self._judge, self.raise_in_executor)
        self._endpoint = endpoint
        self.get_logger().info(f'a model at {endpoint.name} judges {self._subject!r}')

    def _judge_of(self, values: Mapping[str, Any]) -> ChatEndpoint:
        """Create the judge and return its endpoint."""
        try:
            settings, key = validate_judge(values)
        except ValueError as error:
            raise StartError(str(error)) from None
        endpoint = ChatEndpoint(settings.url, key, values['timeout'])
        self._model = Judge(settings.question, values['asks'], settings.fields, endpoint.post)
        self._learner = CalibratedJudge(self._model, len(self._labels), settings.examples)
        self._examples = len(settings.examples)
        return endpoint

    def _advertise(self, kind: Any, topic: str, *, overridable: bool = True) -> Any:
        publisher = self.create_lifecycle_publisher(
            kind,
            topic,
            QoSProfile(depth=DEPTH, reliability=ReliabilityPolicy.RELIABLE),
            qos_overriding_options=(
                QoSOverridingOptions.with_default_policies() if overridable else None
            ),
        )
        self._entities.append(lambda: self.destroy_lifecycle_publisher(publisher))
        return publisher

    def activate(self) -> None:
        assert self._endpoint is not None and self._worker is not None
        self._endpoint.open()
        self._due_s, self._busy = 0.0, False
        self._worker.start()

    def deactivate(self) -> None:
        assert self._endpoint is not None and self._worker is not None
        self._endpoint.close()
        self._worker.stop()

    def release(self) -> None:
        if self._endpoint is not None:
            self._endpoint.close()
        if self._worker is not None:
            self._worker.stop()
        while self._entities:
            self._entities.pop()()
        self._endpoint = self._worker = self._client = self._camera = None

    # -- executor thread ---------------------------------------------------------------------------

    def _on_picture(self, message: Any) -> None:
        self._picture = message

    def _look(self) -> None:
        """Start a judgement if one is due."""
        assert self._worker is not None
        if not self._worker.running or self._busy or time.monotonic() < self._due_s:
            return
        if self._camera is not None and self._picture is None and self._learner.ready:
            return
        values: Mapping[str, Any] = self._settings.values
        self._due_s, self._busy = time.monotonic() + values['period'], True
        picture, self._picture = self._picture, None
        stamp, frame_id = (None, '') if picture is None else stamp_and_frame(picture)
        matter = Matter(stamp or self.get_clock().now().to_msg(), frame_id, picture, ())
        if self._client is None or not self._learner.ready:
            self._worker.put(self._subject, matter)
            return
        oldest_s = self.get_clock().now().nanoseconds * 1e-9 - values['recall_age_max']
        recalled = methods_of(self._client, Memories).recall(
            values['recall'],
            kinds=values['recall_kinds'],
            since=max(0.0, oldest_s) if values['recall_age_max'] else 0.0,
            count=values['recall_count'],
        )
        recalled.add_done_callback(lambda future: self._on_recalled(matter, future))

    def _on_recalled(self, matter: Matter, future: Any) -> None:
        if self._worker is None or future.cancelled():
            return
        error = future.exception()
        answer: MemoryList | None = None if error is not None else future.result()
        if answer is None or answer.status is not Status.DECIDED:
            why = error if answer is None else answer.reason
            self._complain(f'cannot recall memories: {why}')
            self._busy = False
        elif not answer.memories and matter.picture is None:
            self._complain('there is nothing to judge: the robots have no matching memories')
            self._busy = False
        else:
            now_s = self.get_clock().now().nanoseconds * 1e-9
            notes = tuple(_note(memory, now_s) for memory in answer.memories)
            self._worker.put(
                self._subject, Matter(matter.stamp, matter.frame_id, matter.picture, notes)
            )

    def _report(self) -> None:
        if self._camera is not None:
            self._camera.follow_publishers()
        learner, values = self._learner, []
        level, message = DiagnosticStatus.OK, self._last or 'asks the model'
        if self._trouble:
            level, message = DiagnosticStatus.ERROR, f'no evidence: {self._trouble}'
        elif not learner.ready:
            level = DiagnosticStatus.STALE
            message = f'learns from examples: {learner.learned} of {self._examples}'
        elif self._camera is not None and not (self._last or self._busy):
            level, message = DiagnosticStatus.STALE, f'no image on {self._camera.topic_name}'
            values = [findings_value([self._silent_topics.finding(self._camera.topic_name)])]
        status = DiagnosticStatus(
            level=level,
            name=f'{self.get_fully_qualified_name().lstrip("/")}: judge of {self._subject}',
            message=message,
            hardware_id=self._robot,
            values=[
                KeyValue(key='examples', value=str(self._examples)),
                KeyValue(key='examples_right', value=str(learner.right)),
                KeyValue(key='unsupported_parameters', value=', '.join(self._model.unsupported)),
                *values,
            ],
        )
        array_message = DiagnosticArray(status=[status])
        array_message.header.stamp = self.get_clock().now().to_msg()
        self._diagnostics.publish(array_message)
        self._states.publish(inference_status(status, self._subject))

    # -- worker thread -----------------------------------------------------------------------------

    def _judge(self, matter: Matter) -> None:
        """Query the model about one input and publish the belief."""
        assert self._worker is not None
        try:
            if not self._learner.ready:
                self._learner.learn()
                right = f'{self._learner.right} of {self._examples} examples right'
                self.get_logger().info(f'the model is calibrated; it got {right}')
                # The input is stale after calibration, so fetch a new one.
                self._due_s = 0.0
                return
            picture = b'' if matter.picture is None else self._encoded(matter.picture)
            evidence = self._learner.log_likelihood(Case(matter.notes, picture))
        except TROUBLES as error:
            # Errors are expected while the node stops.
            if self._worker.running:
                self._complain(str(error))
            return
        finally:
            self._busy = False
        self._publish(matter, evidence)

    def _encoded(self, picture: Any) -> bytes:
        """Return the image of a message as the model gets it."""
        # Pillow is slow to import, and most models take no images.
        from swarm_consensus.features.agents.images import jpeg
        from swarm_consensus.inference.compressed import decode_message

        if isinstance(picture, Image):
            pixels = read_image(picture, PIXELS_MAX)
        else:
            pixels = decode_message(picture.data, picture.format, PIXELS_MAX)
        values: Mapping[str, Any] = self._settings.values
        return jpeg(pixels, values['picture_side_max'])[0]

    def _publish(self, matter: Matter, evidence: Any) -> None:
        belief = self._belief
        belief.header.stamp = matter.stamp
        belief.header.frame_id = matter.frame_id
        belief.log_likelihood = array('f', evidence.astype(np.float32).tobytes())
        belief.sequence = next(self._numbers)
        now_ns = self.get_clock().now().nanoseconds
        belief.latency = (now_ns - stamp_to_ns(matter.stamp)) / 1e9
        self._beliefs.publish(belief)
        best = int(evidence.argmax())
        self._last = f'{self._labels[best]} {format_confidence(math.exp(evidence[best]))}'
        self._trouble = ''
        if self._warned:
            self._warned = False
            self.get_logger().info('the model gives evidence again')

    def _complain(self, trouble: str) -> None:
        """Log a problem at most once per `REMINDER_S`; diagnostics always show it."""
        self._trouble = trouble
        kind, now_s = trouble.partition(': ')[0], time.monotonic()
        if now_s - self._said.get(kind, -math.inf) >= REMINDER_S:
            self._said[kind], self._warned = now_s, True
            self.get_logger().warning(f'no evidence on {self._subject!r}: {trouble}')


def _note(memory: RecalledMemory, now_s: float) -> str:
    age = seconds(max(0, round((now_s - memory.time) * 1e9)))
    return f'{age} ago, {memory.robot}: {memory.text}'


def main(arguments: Sequence[str] | None = None) -> int:
    """Run agent_node and return the exit code."""
    return node_main(AgentNode, 'agent_node', __doc__, JUDGE_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
