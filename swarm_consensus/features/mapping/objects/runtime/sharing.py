"""
Shares one robot's tracks with its peers, and builds the object map from the pages of all robots.

Methods return the inputs for the robot's runtime. `now_ns` is the time of the sensors, which may be
simulated; `now_s` is steady time.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
import math

from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.fleet.site.object_places import ObjectPlace
from swarm_consensus.features.mapping.objects.map.frames import MAP_FRAME, FrameName
from swarm_consensus.features.mapping.objects.map.identities import Identity, Remembered
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings, ObjectMap
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
    ObjectPlacesUpdate,
)
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.objects.runtime.labels import (
    ObjectLabels,
    label_scores,
    object_name,
)
from swarm_consensus.features.mapping.objects.runtime.pages import decode_page, encode_page
from swarm_consensus.features.mapping.recall.store.sightings import ObjectSighting

# Interval for checking unchanged tracks for pages that are due.
REPEAT_NS = 500_000_000
# Each report of positions lists all objects, so a large map is reported less often.
PLACES_S, PLACES_S_MAX, PLACES_PER_S = 0.1, 0.5, 500
MOVED_M = 0.1


class MapSharing:
    """
    The shared map on one robot, for one boot. See `ObjectMap` for the other parameters.

    :param policy: policy of the subject that decides the labels; None if there is no such subject.
    :ivar pose: x, y, z and heading of the robot in the frame of its tracks; () if unknown.
    :ivar latest: the newest tracks and their stamp.
    :ivar amend: changes the tracks before they are shared, for example by a person's answer.
    """

    def __init__(
        self,
        settings: MapSettings,
        boot: int = 1,
        remembered: Sequence[Remembered] = (),
        frame: FrameName = MAP_FRAME,
        *,
        policy: Policy | None = None,
        problems: Problems | None = None,
    ) -> None:
        self.problems = Problems() if problems is None else problems
        self.map = ObjectMap(settings, boot, remembered, frame, self.problems)
        if policy is not None:
            self.map.set_correlation(policy.correlation)
        self.labels = ObjectLabels(policy, restored=[saved.id for saved in remembered])
        self.pose: Sequence[float] = ()
        self.latest: tuple[Tracks, int] | None = None
        self.amend: Callable[[Tracks], Tracks] = lambda tracks: tracks
        self._places = ObjectPlaces()
        self._shared_ns = 0

    def share(
        self,
        tracks: Tracks,
        stamp_ns: int,
        now_ns: int,
        view: FieldOfView | None = None,
        evidence: Tracks | None = None,
    ) -> list[Input]:
        """
        Return the changed pages and the label beliefs; objects missing from `view` count.

        :param evidence: the same tracks with newer label evidence, for the beliefs only.
        """
        self.latest, self._shared_ns = (tracks, stamp_ns), now_ns
        if view is not None:
            self.map.look(tracks, view, stamp_ns)
        tracks = self.amend(tracks)
        due = self.map.publish(tracks, stamp_ns, now_ns, self.pose)
        pages = tuple((number, encode_page(page)) for number, page in due)
        beliefs = self.labels.beliefs(evidence or tracks, self.map.taken_for(), now_ns)
        return [ObjectPagesUpdate(pages), *beliefs] if pages else [*beliefs]

    def receive(self, sent: ObjectPageNotification, now_ns: int) -> bool:
        """Add a peer's page and return whether it was accepted; count it if it is invalid."""
        try:
            page = decode_page(sent.page)
            return self.map.receive(sent.robot, sent.incarnation, sent.number, page, now_ns)
        except MalformedError as error:
            self.problems.add(PerceptionError('bad_page', f'{sent.robot}: {error}'))
        except PerceptionError as error:
            self.problems.add(PerceptionError(error.counter, f'{sent.robot}: {error}'))
        return False

    def step(self, now_ns: int, now_s: float) -> list[Input]:
        """Return the pages that have become due, and the object positions if they changed."""
        inputs: list[Input] = []
        if self.latest is not None and abs(now_ns - self._shared_ns) >= REPEAT_NS:
            inputs = self.share(*self.latest, now_ns)
        places = self._places.news(self.map.objects(), now_s)
        return inputs if places is None else [*inputs, places]

    def sightings(self) -> list[ObjectSighting]:
        """Return each object in the map, with the time at which this robot last saw it."""
        objects = self.map.objects()
        if objects is None or self.latest is None:
            return []
        tracks, taken_for = self.latest[0], self.map.taken_for()
        by_time = sorted(zip(tracks.last_seen_ns.tolist(), tracks.numbers.tolist(), strict=True))
        seen_ns = {taken_for[number]: time_ns for time_ns, number in by_time if number in taken_for}
        found = []
        for place, scores in enumerate(label_scores(objects, self.labels.decided)):
            identity = objects.identities[place]
            label, confidence = next(iter(scores.items()), ('', float(objects.existence[place])))
            found.append(
                ObjectSighting(
                    id=object_name(identity.id),
                    label=label,
                    position=tuple(objects.positions[place].tolist()),
                    seen_ns=max(seen_ns.get(each, 0) for each in (identity.id, *identity.aliases)),
                    confidence=min(1.0, confidence),
                    size=tuple(objects.sizes[place].tolist()),
                    moves=bool(objects.velocities[place].any()),
                    aliases=tuple(map(object_name, identity.aliases)),
                )
            )
        return found


class ObjectPlaces:
    """Reports ID changes immediately, and movements at a limited rate."""

    def __init__(self) -> None:
        self._told: dict[str, ObjectPlace] = {}
        self._identities: tuple[Identity, ...] = ()
        self._due_s = -math.inf

    def news(self, objects: LikelyObjects | None, now_s: float) -> ObjectPlacesUpdate | None:
        """Return an update for tasks at objects, or None if nothing has changed."""
        if objects is None or (now_s < self._due_s and objects.identities == self._identities):
            return None
        period_s = min(max(PLACES_S, len(objects.identities) / PLACES_PER_S), PLACES_S_MAX)
        self._identities, self._due_s = objects.identities, now_s + period_s
        places = {}
        for identity, position in zip(objects.identities, objects.positions.tolist(), strict=True):
            name = object_name(identity.id)
            aliases = tuple([object_name(each) for each in identity.aliases])
            places[name] = ObjectPlace(name, aliases, *position)
        if places.keys() == self._told.keys() and not any(
            _differs(self._told[name], place) for name, place in places.items()
        ):
            return None
        self._told = places
        return ObjectPlacesUpdate(tuple(places.values()))


def _differs(before: ObjectPlace, now: ObjectPlace) -> bool:
    moved_m = math.dist((before.x_m, before.y_m, before.z_m), (now.x_m, now.y_m, now.z_m))
    return moved_m > MOVED_M or before.aliases != now.aliases
