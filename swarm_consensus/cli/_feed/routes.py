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
    :param sim_time: whether the node uses /clock.
    """

    robot: str
    node: str
    sensor: Input
    others: tuple[Input, ...] = ()
    detections: str = ''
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
    preferred = [stream for stream, target in choices if not target]
    given = {
        resolved(target, consumer.namespace): stream
        for consumer in consumers
        for stream, target in choices
        if target
    }
    routes: dict[str, Route] = {}
    fed, warnings = [], []
    for consumer in consumers:
        sensor = None
        for wanted in (consumer.sensor, *consumer.others):
            if wanted.topic in given:
                found = [given[wanted.topic]]
                if found[0].role is not wanted.role and wanted.type not in ('', found[0].type):
                    raise FeedError(
                        f'{wanted.topic} takes {wanted.role.value}, not {_listed(found)}'
                    )
            else:
                found = _candidates(streams, wanted, consumer, sensor, preferred)
            publisher = '' if wanted.topic in given else publisher_of(wanted.topic)
            problem = _problem(wanted, found, publisher)
            if not problem:
                routes[wanted.topic] = Route(found[0], wanted.topic, wanted.type or found[0].type)
                sensor = sensor or found[0]
            elif sensor is None and found:
                raise FeedError(problem)
            elif wanted.needed or found:
                warnings.append(problem)
            if sensor is None:
                break
        else:
            fed.append(consumer)
    if not fed:
        raise FeedError(f'{warnings[0]}; it has {_listed(streams)}')
    for topic, stream in given.items():
        routes.setdefault(topic, Route(stream, topic, stream.type))
    played = {route.stream.name for route in routes.values()}
    warnings += [
        f'{stream.name} is not played, as no robot subscribes to it; name a target: '
        f'{stream.name}:=TOPIC'
        for stream in preferred
        if stream.name not in played
    ]
    return FeedPlan(tuple(routes.values()), tuple(fed), tuple(dict.fromkeys(warnings)))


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
        name, topic = _raw_name(stream.name), _raw_name(wanted.topic)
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
        # The same images, raw and compressed.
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
