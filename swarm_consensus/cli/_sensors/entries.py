"""Reads the topic of an entry of `measurements`, or of a model with `window`, as its node does."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.geometry.uncertainty import POSE_TOPICS
from swarm_consensus.core.base.graph.topic_names import resolve_topic
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.transform_topics import TF, TF_STATIC, TransformFeed, transform_topics
from swarm_consensus.features.measurements.label_reader import LabelReader
from swarm_consensus.features.measurements.node.robot_frames import WAIT_S
from swarm_consensus.features.measurements.number_reader import MeasurementReader
from swarm_consensus.features.measurements.readers import topic_reader
from swarm_consensus.inference.fields.validity import (
    FieldError,
    NothingToMeasureError,
    WrongFieldError,
)
from swarm_consensus.inference.fields.windows import SAMPLES_MIN, SampleWindow
from swarm_consensus.inference.node.any_type.topic import deserialized, sole_type

if TYPE_CHECKING:
    from swarm_consensus.cli._feed.bag import BagReader

TRANSFORMS = 'tf2_msgs/msg/TFMessage'
POSE = 'geometry_msgs/msg/PoseWithCovarianceStamped'


class SensorEntry:
    """
    One node, and what its topic has given so far.

    :ivar inputs: for the topic and type of each transform or pose, what takes its messages.
    :ivar kind: the type of the topic; None until `set_types`.
    :ivar usable: the number of messages that were valid.
    :ivar problem: why the last of the others was not.
    :ivar is_wrong: whether that is a mistake in the file, so that no message can be valid.
    """

    def __init__(self, spec: NodeSpec) -> None:
        self.spec = spec
        values: Any = spec.parameters
        self.topic = resolve_topic(spec, values['topic'])
        self.inputs: dict[tuple[str, str], Callable[[bytes], None]] = {}
        self.kind: type | None = None
        self.usable = 0
        self.problem = ''
        self.is_wrong = False
        self._reader: MeasurementReader | LabelReader | SampleWindow
        if values.get('window'):
            self._reader = SampleWindow(values['fields'], values['window'], SAMPLES_MIN)
        else:
            self._reader = topic_reader(values)
        if isinstance(self._reader, MeasurementReader):
            self._add_inputs(self._reader)

    def set_types(self, types: Sequence[str]) -> None:
        """Take the types of the topic's publishers."""
        try:
            self.kind = sole_type(self.topic, types)
        except ValueError as error:
            self.problem = str(error)
            # The robot may have a type that this computer lacks.
            self.is_wrong = len(types) > 1

    def take(self, data: bytes, arrival_ns: int) -> Any:
        """Return what the reader gives for a message; None if it gives nothing."""
        assert self.kind is not None
        try:
            reading = self._read(deserialized(self.topic, data, self.kind), arrival_ns)
        except NothingToMeasureError:
            reading = None
        except (FieldError, PerceptionError, ValueError) as error:
            self.problem = str(error)
            self.is_wrong = isinstance(error, WrongFieldError)
            return None
        self.usable += 1
        return reading

    def _read(self, message: Any, arrival_ns: int) -> Any:
        if isinstance(self._reader, MeasurementReader):
            return self._reader.read(message, arrival_ns)
        if isinstance(self._reader, LabelReader):
            return self._reader.read(message)
        return self._reader.sample_of(message)

    def _add_inputs(self, reader: MeasurementReader) -> None:
        resolve = partial(resolve_topic, self.spec)
        feed = TransformFeed(
            reader.frame.transforms, Problems(), lambda _: None, lambda _: False, topics=()
        )
        for name in (TF_STATIC, TF):
            for topic in transform_topics(name, resolve):
                self.inputs[resolve(topic), TRANSFORMS] = partial(feed.take, topic, name != TF)

        def take_pose(topic: str, data: bytes) -> None:
            pose = deserialized(POSE, data, sole_type(POSE, [POSE])).pose
            reader.frame.take_pose(topic, pose.covariance)

        for topic in POSE_TOPICS:
            self.inputs[resolve(topic), POSE] = partial(take_pose, topic)


def recorded_readings(
    bag: BagReader, entries: Iterable[SensorEntry]
) -> Iterator[tuple[SensorEntry, int, Any]]:
    """Yield the entry, the recorder's time in ns, and the reading of each valid message."""
    readers: dict[tuple[str, str], list[SensorEntry]] = {}
    inputs: dict[tuple[str, str], list[Callable[[bytes], None]]] = {}
    for entry in entries:
        if types := sorted(kind for name, kind in +bag.counts if name == entry.topic):
            entry.set_types(types)
        if entry.kind is not None:
            readers.setdefault((entry.topic, types[0]), []).append(entry)
            for topic, take in entry.inputs.items():
                inputs.setdefault(topic, []).append(take)
    # As in the node, a message waits for the transforms of its time.
    waiting: deque[tuple[SensorEntry, int, bytes]] = deque()

    def readings(until_ns: float) -> Iterator[tuple[SensorEntry, int, Any]]:
        while waiting and waiting[0][1] <= until_ns:
            entry, arrival_ns, data = waiting.popleft()
            if not entry.is_wrong and (reading := entry.take(data, arrival_ns)) is not None:
                yield entry, arrival_ns, reading

    for topic, logged_ns, data in bag.records({*readers, *inputs}):
        yield from readings(logged_ns - WAIT_S * SECOND)
        for take in inputs.get(topic, ()):
            take(data)
        waiting.extend((entry, logged_ns, data) for entry in readers.get(topic, ()))
    yield from readings(float('inf'))
