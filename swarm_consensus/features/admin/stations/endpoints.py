"""
The table of everything that a robot offers to stations; the gateway and the station share it.

It follows from the `Name`s of the manifests and from swarm.yaml. An action becomes its three
services and two topics. A call names its endpoint by number, so no name travels on the link.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from functools import cached_property, partial
from importlib import import_module
import re
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.calls import endpoint_number
from swarm_consensus.core.base.graph.access import LOOK, READ_TOPICS, Offer, Right, newest
from swarm_consensus.core.base.graph.name import InterfaceKind, Name
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.manifest import all_manifests, check_unique
from swarm_consensus.core.radio.keys.rights import RESERVED_NAMES, reserved_in_use
from swarm_consensus.core.settings.names.topics import NAMES
from swarm_consensus.inference.image_topics import PICTURES

if TYPE_CHECKING:
    from swarm_consensus.core.settings.swarm import Robot, Swarm

# The payload that opens a topic: with the messages that a latched topic keeps, or without them.
WITH_HISTORY = b'\1'
LIVE_ONLY = b''
UNKNOWN_ENDPOINT = (
    'the robot does not offer this: its release or its `station_topics` differ from those of the '
    'station'
)

_IMAGES = {'image': 'sensor_msgs/msg/Image', 'compressed_image': 'sensor_msgs/msg/CompressedImage'}
_MESSAGE_TYPE = re.compile(r'[a-z][a-z0-9_]*/msg/[A-Z][A-Za-z0-9]*')


class ActionPart(Enum):
    """The services and topics of an action, by the last word of their names."""

    SEND_GOAL = 'send_goal'
    CANCEL_GOAL = 'cancel_goal'
    GET_RESULT = 'get_result'
    FEEDBACK = 'feedback'
    STATUS = 'status'


@dataclass(frozen=True)
class Endpoint:
    """
    A service or topic that stations can use.

    :param key: `Name.key`, followed by `/<part>` for an action and by `/publish` for an input; or
        an entry of `station_topics`.
    :param kind: SERVICE or TOPIC.
    :param type: name of its type; for a part of an action, of the action.
    :param name: name in the ROS graph, absolute or relative to the robot's namespace.
    :param offer: its rights, QoS and urgency.
    :param action: `Name.key` of the action that it is a `part` of, or ''.
    :param is_input: whether its messages travel from the station to the robot.
    """

    key: str
    kind: InterfaceKind
    type: str
    name: str
    offer: Offer
    action: str = ''
    part: ActionPart | None = None
    is_input: bool = False

    @cached_property
    def number(self) -> int:
        """The 32-bit number by which a call names the endpoint."""
        return endpoint_number(self.key)

    def load_type(self) -> Any:
        """
        Import the class of the message or service; this needs ROS.

        :raises ValueError: the type is not installed.
        """
        package, directory, name = self.type.split('/')
        try:
            found = getattr(import_module(f'{package}.{directory}'), name)
        except (ImportError, AttributeError):
            raise ValueError(f'the type {self.type} is not installed') from None
        return found if self.part is None else getattr(found.Impl, _ACTION_TYPES[self.part])


_ACTION_TYPES = {
    ActionPart.SEND_GOAL: 'SendGoalService',
    ActionPart.CANCEL_GOAL: 'CancelGoalService',
    ActionPart.GET_RESULT: 'GetResultService',
    ActionPart.FEEDBACK: 'FeedbackMessage',
    ActionPart.STATUS: 'GoalStatusMessage',
}


def endpoints(
    topics: Iterable[str],
    renames: Mapping[str, str],
    reserved: Sequence[ReservedName] = RESERVED_NAMES,
) -> dict[int, Endpoint]:
    """
    Return the endpoints of a robot by number.

    :param topics: further topics, written as in `station_topics`.
    :param renames: new names by `Name.key`.
    :param reserved: the names that need the right of their feature.
    :raises ValueError: an entry of `topics` is invalid.
    """
    found = [each for name in NAMES for each in _declared(name, renames.get(name.key) or name.name)]
    found = [replace(each, offer=_protected(each.offer, reserved)) for each in found]
    taken = {each.name for each in found}
    # Cameras come first: `look` takes the best image topic that it has discovered so far, and a
    # station announces its topics in this order.
    found[:0] = [each for each in map(_chosen, dict.fromkeys(topics)) if each.name not in taken]
    check_unique('endpoint number', ((each.number, each.key) for each in found))
    return {each.number: each for each in found}


def gateway_endpoints(values: Mapping[str, Any], *_: object) -> dict[int, Endpoint]:
    """
    Return the endpoints for the parameter values of a consensus_node; also validates them.

    :raises ValueError: a parameter is invalid.
    """
    renamed = dict(entry.partition(':')[::2] for entry in values.get('station_renames', ()))
    for name in renamed.values():
        validate_topic('station_renames', name)
    topics = [*values.get('station_topics', ()), *values.get('station_cameras', ())]
    return endpoints(topics, renamed, reserved_in_use([values]))


def mirrored_endpoints(swarm: Swarm, robot: Robot) -> dict[int, Endpoint]:
    """Return the endpoints of a robot or guest, with their absolute names on a station."""
    chosen = robot.consensus.get('station_topics', [])
    assert isinstance(chosen, list), 'the parameter is a list'
    declared = {name.key for name in NAMES}
    found = {}
    for number, each in endpoints([*map(str, chosen), *cameras(robot)], renames(swarm)).items():
        # Each robot has a graph of its own, so two of them can use the same absolute name.
        common = each.name.startswith('/') and (each.action or each.key) in declared
        name = each.name if common else f'{robot.namespace}/{_below(robot.namespace, each.name)}'
        found[number] = replace(each, name=name)
    return found


def renames(swarm: Swarm) -> dict[str, str]:
    """Return the new names that swarm.yaml gives, by `Name.key`."""
    return {key: str(each['name']) for key, each in swarm.topics.items() if each.get('name')}


def cameras(robot: Robot) -> list[str]:
    """Return the image topics that the models of a robot read, written as in `station_topics`."""
    inputs = [
        *((node.parameters, 'image') for node in robot.inference),
        *((node.parameters, 'none') for node in robot.judges),
    ]
    found = [
        f'{values.get("topic") or PICTURES[kind]}:{_IMAGES[kind]}'
        for values, default in inputs
        if (kind := str(values.get('input', default))) in _IMAGES
    ]
    return list(dict.fromkeys(found))


def _below(namespace: str, name: str) -> str:
    return name.removeprefix(f'{namespace}/').lstrip('/')


def _declared(name: Name, graph_name: str) -> Iterator[Endpoint]:
    if name.stations is not None and name.stations.publish:
        inward = replace(name.stations, rights=name.stations.publish)
        yield Endpoint(
            f'{name.key}/publish', name.kind, name.type, graph_name, inward, is_input=True
        )
    if name.stations is None or not name.stations.rights:
        return
    added = [right for each in all_manifests() for key, right in each.rights if key == name.key]
    offer = replace(name.stations, rights=(*name.stations.rights, *added))
    if name.kind is not InterfaceKind.ACTION:
        yield Endpoint(name.key, name.kind, name.type, graph_name, offer)
        return
    for part in ActionPart:
        is_status = part is ActionPart.STATUS
        is_topic = is_status or part is ActionPart.FEEDBACK
        yield Endpoint(
            f'{name.key}/{part.value}',
            InterfaceKind.TOPIC if is_topic else InterfaceKind.SERVICE,
            name.type,
            f'{graph_name}/_action/{part.value}',
            replace(offer, depth=1, latched=True, newest_only=True) if is_status else offer,
            name.key,
            part,
        )


def _protected(offer: Offer, reserved: Sequence[ReservedName]) -> Offer:
    """Add the rights of the reserved names that the requests of an endpoint can change."""

    def scopes(right: Right, name: ReservedName, request: Any) -> Iterator[str]:
        found = map(name.scope_of, right.required_scopes(request))
        return (scope for scope in found if scope is not None)

    def extended(rights: tuple[Right, ...]) -> tuple[Right, ...]:
        return rights + tuple(
            name.right.with_scopes(partial(scopes, right, name))
            for right in rights
            for name in reserved
            if name.right and name.space is right.changes
        )

    return replace(offer, rights=extended(offer.rights), cancel=extended(offer.cancel))


def _chosen(entry: str) -> Endpoint:
    name, _, kind = entry.partition(':')
    if not name or name.startswith('~') or '{' in name or not _MESSAGE_TYPE.fullmatch(kind):
        raise ValueError(
            f'station_topics: {entry!r} is not a name and a type, such as '
            "'scan:sensor_msgs/msg/LaserScan'"
        )
    validate_topic('station_topics', name)
    if kind in _IMAGES.values():
        offer = newest(LOOK)
    else:
        # Its publisher may be latched, as that of a map is.
        offer = newest(READ_TOPICS.with_scopes(lambda _: (name,)), latched=True)
    return Endpoint(entry, InterfaceKind.TOPIC, kind, name, offer)
