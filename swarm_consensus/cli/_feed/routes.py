"""Maps the streams of a source to the robots' topics."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from os.path import commonprefix

from swarm_consensus.cli._feed.source import FeedError, SensorRole, SourceTopic
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.image_topics import beside


@value
class Input:
    """
    A topic on which a robot receives sensor data.

    :param topic: fully qualified topic name.
    :param type: message type that a model needs; '' accepts any type with this role.
    :param needed: whether the node requires this input.
    """

    role: SensorRole
    topic: str
    type: str = ''
    needed: bool = True


@value
class FeedTarget:
    """
    An inference_node.

    :param node: fully qualified node name.
    :param sensor: the input of its model.
    :param others: additional inputs, such as calibration, depth and transforms.
    :param detections: topic of its results; '' for a classifier.
    :param dropped: topic on which a detector names the images that it drops as blind, or ''.
    :param sim_time: whether the node uses /clock.
    """

    robot: str
    node: str
    sensor: Input
    others: tuple[Input, ...] = ()
    detections: str = ''
    dropped: str = ''
    sim_time: bool = False

    @property
    def namespace(self) -> str:
        """Return the node's namespace without a trailing slash."""
        return self.node.rpartition('/')[0]


@value
class Route:
    """A stream, and the topic and message type with which it is published."""

    stream: SourceTopic
    topic: str
    type: str


@value
class FeedPlan:
    """
    The streams to play and their destinations.

    :param routes: routes to play; the first is the input of a model.
    :param consumers: inference nodes whose model receives data.
    :param warnings: inputs that receive no data, with the reason.
    """

    routes: tuple[Route, ...]
    consumers: tuple[FeedTarget, ...]
    warnings: tuple[str, ...]


def resolved(topic: str, namespace: str) -> str:
    """Return the full name of a topic."""
    return topic if topic.startswith('/') else f'{namespace}/{topic}'


def parse_choices(
    words: Sequence[str], streams: Sequence[SourceTopic]
) -> list[tuple[SourceTopic, str]]:
    """
    Parse each `FROM` or `FROM:=TO` into (stream, target); the target may be ''.

    :raises FeedError: the source has no such topic.
    """
    by_name = {stream.name.lstrip('/'): stream for stream in streams}
    choices = []
    for word in words:
        name, _, target = word.partition(':=')
        if name.lstrip('/') not in by_name:
            raise FeedError(f'the source has no topic {name} to play; it has {_listed(streams)}')
        choices.append((by_name[name.lstrip('/')], target))
    return choices


def plan(
    streams: Sequence[SourceTopic],
    consumers: Sequence[FeedTarget],
    choices: Sequence[tuple[SourceTopic, str]] = (),
    publisher_of: Callable[[str], str] = lambda topic: '',
) -> FeedPlan:
    """
    Find a stream for each input.

    :param choices: result of `parse_choices`.
    :param publisher_of: returns a node that already publishes on a topic, or ''.
    :raises FeedError: no model would get data, or its input is ambiguous or in use.
    """
    matcher = _Matcher(streams, consumers, choices, publisher_of)
    fed = [consumer for consumer in consumers if matcher.feed(consumer)]
    if not fed:
        raise FeedError(f'{matcher.warnings[0]}; it has {_listed(streams)}')
    matcher.add_remaining_choices()
    warnings = tuple(dict.fromkeys(matcher.warnings))
    return FeedPlan(tuple(matcher.routes.values()), tuple(fed), warnings)


class _Matcher:
    """Collects the routes and warnings of one plan; `plan` describes the arguments."""

    def __init__(
        self,
        streams: Sequence[SourceTopic],
        consumers: Sequence[FeedTarget],
        choices: Sequence[tuple[SourceTopic, str]],
        publisher_of: Callable[[str], str],
    ) -> None:
        self._streams = streams
        self._publisher_of = publisher_of
        # The streams that the user chose without a target.
        self._preferred = [stream for stream, target in choices if not target]
        # The streams that the user chose with a target, by the target's full name.
        self._assigned = {
            resolved(target, consumer.namespace): stream
            for consumer in consumers
            for stream, target in choices
            if target
        }
        # By the topic on which each is published.
        self.routes: dict[str, Route] = {}
        self.warnings: list[str] = []

    def feed(self, consumer: FeedTarget) -> bool:
        """Route the inputs of a node, and return whether its model gets data."""
        sensor = self._route(consumer.sensor, consumer, sensor=None)
        if sensor is None:
            return False
        for wanted in consumer.others:
            self._route(wanted, consumer, sensor)
        return True

    def add_remaining_choices(self) -> None:
        """Route the chosen streams that no input takes, or warn if they have no target."""
        for topic, stream in self._assigned.items():
            self.routes.setdefault(topic, Route(stream, topic, stream.type))
        played = {route.stream.name for route in self.routes.values()}
        self.warnings += [
            f'{stream.name} is not played, as no robot subscribes to it; name a target: '
            f'{stream.name}:=TOPIC'
            for stream in self._preferred
            if stream.name not in played
        ]

    def _route(
        self, wanted: Input, consumer: FeedTarget, sensor: SourceTopic | None
    ) -> SourceTopic | None:
        """Route one input, and return its stream. `sensor` is None for the model's own input."""
        if wanted.topic in self._assigned:
            stream = self._assigned[wanted.topic]
            if stream.role is not wanted.role and wanted.type not in ('', stream.type):
                raise FeedError(
                    f'{wanted.topic} takes {wanted.role.value}, not {_listed([stream])}'
                )
        else:
            found = _candidates(
                self._streams, wanted, consumer, sensor=sensor, preferred=self._preferred
            )
            if problem := _problem(wanted, found, self._publisher_of(wanted.topic)):
                if sensor is None and found:
                    raise FeedError(problem)
                if wanted.needed or found:
                    self.warnings.append(problem)
                return None
            (stream,) = found
        self.routes[wanted.topic] = Route(stream, wanted.topic, wanted.type or stream.type)
        return stream


def _candidates(
    streams: Sequence[SourceTopic],
    wanted: Input,
    consumer: FeedTarget,
    sensor: SourceTopic | None,
    preferred: Sequence[SourceTopic],
) -> list[SourceTopic]:
    """Return the streams that best match an input; `sensor` is the model's stream."""
    found = [stream for stream in streams if stream.role is wanted.role]
    if wanted.role is SensorRole.CAMERA_INFO and sensor is not None:
        # Another camera's calibration would silently give wrong positions.
        own = beside(sensor.name, 'camera_info')
        found = [stream for stream in found if stream.name == own or stream in preferred]

    def rank(stream: SourceTopic) -> tuple[int, ...]:
        """Return the criteria for a stream, the most important first."""
        name = _raw_name(stream.name)
        topic = _raw_name(wanted.topic)
        shared = commonprefix([stream.name.split('/'), sensor.name.split('/')]) if sensor else []
        return (
            stream in preferred,
            len(shared),
            name == topic,
            name == topic.removeprefix(consumer.namespace),
        )

    best = max(map(rank, found), default=())
    found = [stream for stream in found if rank(stream) == best]
    if len({_raw_name(stream.name) for stream in found}) == 1:
        # These are the same images, raw and compressed.
        return [max(found, key=lambda stream: stream.type == wanted.type)]
    return found


def _problem(wanted: Input, found: Sequence[SourceTopic], publisher: str) -> str:
    """Return why an input cannot be fed, or '' if it can."""
    if not found:
        return f'the source has no {wanted.role.value} for {wanted.topic}'
    if len(found) > 1:
        names = ', '.join(stream.name for stream in found)
        return f'several topics fit {wanted.topic}; choose one with --topic: {names}'
    if publisher:
        return f'{publisher} already publishes on {wanted.topic}; stop it to play {found[0].name}'
    return ''


def _raw_name(topic: str) -> str:
    return topic.removesuffix('/compressed').removesuffix('/compressedDepth')


def _listed(streams: Sequence[SourceTopic]) -> str:
    return ', '.join(f'{stream.name} ({stream.role.value})' for stream in streams)
