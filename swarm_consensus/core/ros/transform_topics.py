"""
Feeds a transform buffer from /tf and /tf_static, and from `tf` and `tf_static` of the robot.

Nav2 publishes each robot's transforms in its namespace, with the same frame names for all robots.
Frames on these topics take precedence. If /tf also has a dynamic frame of the same name, it
describes another robot and is ignored from then on.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import struct
from typing import Any

from rclpy.qos import DurabilityPolicy, HistoryPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.core.base.geometry.rigid import Quaternion
from swarm_consensus.core.base.geometry.transforms import TransformBuffer
from swarm_consensus.core.base.geometry.types import Vector
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.cdr import open_reader

TF = '/tf'
TF_STATIC = '/tf_static'
DEPTH = 100  # same as tf2
# Best effort: a lost transform is interpolated, and other robots need not retransmit theirs over
# the radio.
MOVING = QoSProfile(
    history=HistoryPolicy.KEEP_LAST, depth=DEPTH, reliability=ReliabilityPolicy.BEST_EFFORT
)
STATIC = QoSProfile(
    history=HistoryPolicy.KEEP_LAST,
    depth=DEPTH,
    reliability=ReliabilityPolicy.RELIABLE,
    durability=DurabilityPolicy.TRANSIENT_LOCAL,
)
# Subscribe function: takes the type, topic, callback for serialized messages, and QoS.
Subscribe = Callable[[type, str, Callable[[bytes], None], QoSProfile], Any]


@value
class StampedTransform:
    """One transform of a TFMessage."""

    parent: str
    child: str
    stamp_ns: int
    translation: Vector
    rotation: Quaternion


def steps_from_serialized(data: bytes) -> list[StampedTransform]:
    """
    Return the transforms of a TFMessage.

    :raises PerceptionError: the data is not a valid TFMessage.
    """
    reader = open_reader(data)
    steps = []
    try:
        for _ in range(reader.length()):
            stamp_ns = reader.stamp_ns()
            parent = reader.text()
            child = reader.text()
            x, y, z, *rotation = reader.numbers('d', 8, 7)
            steps.append(StampedTransform(parent, child, stamp_ns, (x, y, z), tuple(rotation)))  # type: ignore[arg-type]
        reader.end()
    except (struct.error, ValueError):
        raise PerceptionError('bad_transforms', 'a message on /tf is not a TFMessage') from None
    return steps


class TransformFeed:
    """
    Adds received transforms to a buffer; see `feed_transforms`.

    :ivar topics: topics for dynamic transforms: /tf, then the robot's own if it differs.
    :ivar topic: the topic on which this robot publishes its dynamic transforms.
    """

    def __init__(
        self,
        buffer: TransformBuffer,
        problems: Problems,
        came: Callable[[set[str]], object],
        is_own: Callable[[StampedTransform], bool],
        topics: tuple[str, ...],
    ) -> None:
        self._buffer = buffer
        self._problems = problems
        self._on_frames = came
        self._is_own = is_own
        self.topics = topics
        self.topic = TF
        self._namespaced: set[str] = set()
        self._ignores_global = False

    def take(self, topic: str, static: bool, data: bytes) -> None:
        """Process a serialized TFMessage."""
        is_global = topic in (TF, TF_STATIC)
        if topic == TF and self._ignores_global:
            return
        try:
            steps = [step for step in steps_from_serialized(data) if not self._is_own(step)]
        except PerceptionError as error:
            self._problems.add(error)
            return
        frames = {step.child.lstrip('/') for step in steps}
        if not is_global:
            self._prefer_namespaced(topic, static, frames)
        elif not frames.isdisjoint(self._namespaced):
            if not static and self.topic != TF:
                self._ignore_global()
                return
            steps = [step for step in steps if step.child.lstrip('/') not in self._namespaced]
        self._add_all(steps, static, is_global)
        self._on_frames(frames)

    def _prefer_namespaced(self, topic: str, static: bool, frames: set[str]) -> None:
        """Forget what the global topics said about frames that the robot's own topic has now."""
        if new := frames - self._namespaced:
            self._buffer.forget(lambda frame, _: frame in new)
        if frames and not static:
            self.topic = topic

    def _ignore_global(self) -> None:
        """Stop reading /tf, which describes another robot, and forget its dynamic frames."""
        self._ignores_global = True
        self._buffer.forget(lambda frame, fixed: not (fixed or frame in self._namespaced))

    def _add_all(self, steps: list[StampedTransform], static: bool, is_global: bool) -> None:
        # A message that rearranges the tree may form a cycle until its last transform is added,
        # so a rejected transform is tried once more.
        rejected = [step for step in steps if self._add(step, static, is_global)]
        for step in rejected:
            if problem := self._add(step, static, is_global):
                self._problems.add(problem)

    def _add(self, step: StampedTransform, static: bool, is_global: bool) -> PerceptionError | None:
        """Add a transform to the buffer; return the error if it is rejected."""
        try:
            replaces = self._buffer.add(
                step.parent,
                step.child,
                step.stamp_ns,
                step.translation,
                step.rotation,
                static=static,
            )
        except PerceptionError as error:
            return error
        if not is_global:
            self._namespaced.add(step.child.lstrip('/'))
        if replaces:
            text = (
                f'{step.parent} -> {step.child} replaces a different static transform of '
                f'{step.child} on {self._buffer.topics}: check that only one node publishes it'
            )
            self._problems.add(PerceptionError('replaced_transform', text))
        return None


def feed_transforms(
    buffer: TransformBuffer,
    subscribe: Subscribe,
    problems: Problems,
    came: Callable[[set[str]], object],
    is_own: Callable[[StampedTransform], bool] = lambda step: False,
    resolve: Callable[[str], str] | None = None,
) -> TransformFeed:
    """
    Keep a buffer up to date.

    :param problems: collects transforms that are invalid or do not fit the tree.
    :param came: called after each message with the child frames it contained.
    :param is_own: returns whether this node published a transform; those are skipped.
    :param resolve: `resolve_topic_name` of a node in a robot's namespace; None if there is no such
        node.
    """
    from tf2_msgs.msg import TFMessage

    moving = transform_topics(TF, resolve)
    static = transform_topics(TF_STATIC, resolve)
    names = [topic if resolve is None else resolve(topic) for topic in (*moving, *static)]
    buffer.topics = f'{", ".join(names[:-1])} and {names[-1]}'
    feed = TransformFeed(buffer, problems, came, is_own, moving)
    for topic in static:
        subscribe(TFMessage, topic, partial(feed.take, topic, True), STATIC)
    for topic in moving:
        subscribe(TFMessage, topic, partial(feed.take, topic, False), MOVING)
    return feed


def transform_topics(name: str, resolve: Callable[[str], str] | None) -> tuple[str, ...]:
    """Return a global topic, and the one in the namespace unless the global one is remapped."""
    if resolve is None or resolve(name) != name:
        return (name,)
    return tuple(dict.fromkeys((name, resolve(name.lstrip('/')))))
