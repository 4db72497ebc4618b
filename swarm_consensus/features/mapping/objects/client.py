"""The robots' shared object map, as `SwarmClient.objects`."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
import math

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.base.geometry.types import Vector
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, iterated
from swarm_consensus.core.client.watches import Watch, WatchIterator, as_subscription
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.loop.values.answers import Answer, content
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.msg import MapObject as MapObjectMessage
from swarm_consensus.msg import ObjectMap

NOT_ALIGNED = (
    'not aligned yet: it is not known where the frame of the map is; the status `tracks` on '
    '/diagnostics says what is missing'
)


@value
class MapObject:
    """
    An object in the map.

    :param id: object id, such as `object_17`; the same on all robots.
    :param labels: candidate labels, most likely first.
    :param probabilities: for each label, the probability that the object exists and has that label.
    :param status: DECIDED if the first label is confident enough, otherwise LOW_CONFIDENCE.
    :param voters: robots that see the object or have seen it.
    :param position: position in the map frame, m.
    :param covariance: position covariance in row-major order, m^2.
    :param velocity: velocity, m/s; 0 while stationary.
    :param size: extent along the axes of the frame, m; 0 if unknown.
    :param aliases: previous ids of the object.
    """

    id: str
    labels: tuple[str, ...]
    probabilities: tuple[float, ...]
    level: Level
    status: Status
    voters: tuple[str, ...]
    position: Vector
    covariance: tuple[float, ...]
    velocity: Vector
    size: Vector
    aliases: tuple[str, ...] = ()

    @property
    def label(self) -> str:
        """Return the most likely label, or '' if the object is unclassified."""
        return self.labels[0] if self.labels else ''


@content('objects')
@value
class ObjectList(Answer):
    """
    One robot's view of the object map.

    :param status: DECIDED if the robot has a map; with `map_from_objects`, UNDECIDED until the
        frame is aligned.
    :param reason: why there is no map.
    :param frame: frame of all positions.
    :param stamp_ns: time for which the positions are predicted.
    :param objects: the objects, sorted by id.
    """

    _asked = 'the map of objects'

    status: Status
    reason: str
    frame: str = ''
    stamp_ns: int = 0
    objects: tuple[MapObject, ...] = ()

    def find(self, name: str) -> MapObject | None:
        """Return the object with the given id or alias, or None if there is none."""
        for each in self.objects:
            if each.id == name or name in each.aliases:
                return each
        return None


class ObjectChangeKind(Enum):
    """Type of a change to an object."""

    APPEARED = 'appeared'
    CHANGED = 'changed'  # moved or reclassified
    RENAMED = 'renamed'  # now has the id of `object`; two partitions had each named it
    GONE = 'gone'


@value
class ObjectChange:
    """
    A change in the map.

    :param id: id of the object.
    :param object: current state of the object; for GONE, its last state.
    """

    kind: ObjectChangeKind
    id: str
    object: MapObject


class ObjectChanges:
    """
    Detects the changes between successive maps.

    :param moved: minimum displacement that counts as a change, m.
    """

    def __init__(self, moved: float) -> None:
        if not 0.0 <= moved < math.inf:
            raise ValueError(f'moved is {moved} m, give 0 or more')
        self._moved = moved
        self._told: dict[str, MapObject] = {}

    def take(self, found: ObjectList) -> list[ObjectChange]:
        """Return the changes since the previous map; initially, all objects are APPEARED."""
        if not found:
            # A robot that has no map now does not say that the objects are gone.
            return []
        changes, heirs = [], set()
        ids = {each.id for each in found.objects}
        for name, old in self._told.items():
            heir = found.find(name) if name not in ids else None
            if heir is not None:
                heirs.add(heir.id)
                changes.append(ObjectChange(ObjectChangeKind.RENAMED, name, heir))
            elif name not in ids:
                changes.append(ObjectChange(ObjectChangeKind.GONE, name, old))
        told = {}
        for each in found.objects:
            before = self._told.get(each.id)
            told[each.id] = each
            if each.id in heirs:
                continue
            if before is None:
                changes.append(ObjectChange(ObjectChangeKind.APPEARED, each.id, each))
            elif self._differs(before, each):
                changes.append(ObjectChange(ObjectChangeKind.CHANGED, each.id, each))
            else:
                # Keep the last reported position, or slow movement would never be detected.
                told[each.id] = before
        self._told = told
        return changes

    def _differs(self, before: MapObject, now: MapObject) -> bool:
        return (before.label, before.status) != (now.label, now.status) or (
            math.dist(before.position, now.position) > self._moved
        )


class Objects(ClientMethods):
    """`SwarmClient` methods for the object map (docs/objects.md)."""

    def __call__(self, *, timeout: float = 3.0) -> PollingFuture[ObjectList]:
        """
        Read the robot's current object map.

        :param timeout: time to wait, s; a newly started robot needs 2 s to receive the others'
            data.
        :returns: the `ObjectList`; REFUSED if the robot has no map.
        """
        return self._connection.read_latched(
            ObjectMap,
            'object_map',
            map_from_message,
            timeout,
            otherwise=lambda robot: ObjectList(
                Status.REFUSED,
                f'{robot} has no map of objects; `objects: true` under `consensus` in swarm.yaml '
                'gives it one',
            ),
        )

    def on_map(self, callback: Callable[[ObjectList], object]) -> Watch:
        """
        Call a function with the whole map, now and after each change.

        :param callback: function or coroutine function; runs in the default callback group of the
            node.
        :returns: the subscription; `close()` ends it.
        """
        return self._watch(callback, self._connection.node.default_callback_group)

    def changes(self, *, moved: float = 0.1) -> WatchIterator[ObjectChange]:
        """
        Iterate over the objects in the map, and then over each change.

        :param moved: how far an object must move to count as changed, m.
        :raises OverrunError: during iteration, if the program is too slow; read the map again.
        """
        changes = ObjectChanges(moved)

        def begin(push: Callable[[ObjectChange], None], group: CallbackGroup) -> Watch:
            def receive(found: ObjectList) -> None:
                for change in changes.take(found):
                    push(change)

            return self._watch(receive, group)

        return self._connection.open_stream(begin)

    def _watch(self, callback: Callable[[ObjectList], object], group: CallbackGroup) -> Watch:
        known = self._connection.topics.skip_unknown(map_from_message, 'a map of objects')
        receive = as_subscription(callback, known)
        return self._connection.subscribe(ObjectMap, 'object_map', receive, group, depth=1)


class AsyncioObjects(Twin):
    """`Objects` for asyncio programs."""

    __call__ = awaited(Objects.__call__)
    changes = iterated(Objects.changes)


def map_from_message(message: ObjectMap) -> ObjectList:
    """
    Return the map in a message.

    :raises ValueError: the level or status is unknown to this version.
    """
    if not message.header.frame_id:
        return ObjectList(Status.UNDECIDED, NOT_ALIGNED)
    return ObjectList(
        Status.DECIDED,
        '',
        message.header.frame_id,
        stamp_to_ns(message.header.stamp),
        tuple([_object_from(each) for each in message.objects]),
    )


def _object_from(message: MapObjectMessage) -> MapObject:
    return MapObject(
        message.id,
        tuple(message.labels),
        tuple(message.probabilities),
        Level(message.level),
        Status(message.status),
        tuple(message.voters),
        (message.x, message.y, message.z),
        tuple(map(float, message.covariance)),
        (message.velocity_x, message.velocity_y, message.velocity_z),
        (message.size_x, message.size_y, message.size_z),
        tuple(message.aliases),
    )
