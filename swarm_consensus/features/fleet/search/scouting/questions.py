"""One robot's part in the questions: it opens them for uncertain objects, and settles them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.features.fleet.search.messages import ScoutNotification
from swarm_consensus.features.fleet.search.protocol import operations as op
from swarm_consensus.features.fleet.search.protocol.rows import (
    LIKELY_ABOVE,
    LookResult,
    QuestionPhase,
    QuestionRow,
    SeenObject,
)
from swarm_consensus.features.fleet.search.protocol.table import QUESTIONS_MAX, can_reopen
from swarm_consensus.features.fleet.search.scouting.corrections import MapCorrections
from swarm_consensus.features.fleet.search.scouting.tracks import (
    MOVING_PROBABILITY,
    Crop,
    TrackHistories,
    track_probabilities,
)
from swarm_consensus.features.fleet.search.scouting.visibility import RobotCamera
from swarm_consensus.features.fleet.search.settings import SearchSettings
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.objects.runtime.labels import label_scores, object_name
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

# A question is opened after the map has had this long to decide without it.
UNCERTAIN_NS = 4 * SECOND
# A decided question opens again after its object has been off the map for this long.
LOST_NS = 2 * SECOND
# A track that is not on the map gets a question only if its detections span this time.
TRACKED_MIN_NS = SECOND
# A track gets no question if its last detection is this old.
TRACK_AGE_MAX_NS = 600 * SECOND
# The evidence of a look gets this long to reach the map and its subject.
SETTLE_MS = 5_000
# An object is not there only if at least this many looks have found nothing.
MISSES_MIN = 2


class _MappedObjects:
    """The objects that are on the map at one moment."""

    def __init__(self, sharing: MapSharing, confidence: float) -> None:
        self._is_certain: dict[SeenObject, bool] = {}
        self._by_id: dict[str, SeenObject] = {}
        objects = sharing.map.objects()
        if objects is None:
            return
        for identity, scores, position in zip(
            objects.identities,
            label_scores(objects, sharing.labels.decided),
            objects.positions.tolist(),
            strict=True,
        ):
            # The likeliest label comes first.
            label, score = next(iter(scores.items()), ('', 0.0))
            seen = SeenObject(object_name(identity.id), label, min(score, 1.0), *position)
            self._by_id[seen.id] = seen
            is_sure = score >= confidence
            self._is_certain[seen] = is_sure and not sharing.labels.is_undecided(identity, label)

    def with_id(self, object_id: int) -> SeenObject | None:
        """Return the object with an id, or None."""
        return self._by_id.get(object_name(object_id))

    def same_as(self, about: SeenObject) -> SeenObject | None:
        """Return the object with the same id, or else the likeliest one at the same place."""
        same = [each for each in self._is_certain if each.is_same(about)]
        return max(same, key=lambda each: (each.id == about.id, each.probability), default=None)

    def is_certain(self, seen: SeenObject) -> bool:
        """Return whether one of these objects needs no question."""
        return self._is_certain[seen]


class QuestionScout:
    """Follows the certainty of this robot's tracks and of the map."""

    def __init__(
        self,
        robot: str,
        settings: SearchSettings,
        sharing: MapSharing,
        corrections: MapCorrections,
        crop: Crop | None,
    ) -> None:
        self._robot = robot
        self._settings = settings
        self._limit_ms = round(settings.second_look_timeout * MS_PER_S)
        self._sharing = sharing
        self._histories = TrackHistories(robot, crop)
        self._corrections = corrections
        # When the object of each decided question left the map, by the number of the question.
        self._lost_ns: dict[int, int] = {}

    def see(self, camera: RobotCamera, tracks: Tracks, stamp_ns: int) -> None:
        """Record from where the tracks in an image were seen."""
        self._histories.see(camera, tracks, stamp_ns)

    def step(self, state: ScoutNotification, now_ns: int) -> Iterator[op.RobotOperation]:
        """Yield the images that a person needs, and the questions to open and to settle."""
        mapped = self._mapped()
        tracks = None
        if self._sharing.latest is not None:
            tracks, _ = self._sharing.latest
        unfinished = [question for question in state.questions if not question.phase.ended]
        if tracks is not None:
            yield from self._histories.images(state.questions, tracks)
            if len(unfinished) < QUESTIONS_MAX:
                yield from self._new_questions(state, tracks, mapped, now_ns)
        if len(unfinished) < QUESTIONS_MAX:
            yield from self._reopened(state, mapped, now_ns)
        for question in unfinished:
            if self._judges(question, state) and (
                verdict := self._verdict(question, mapped, state)
            ):
                yield verdict

    def needs_look(self, question: QuestionRow) -> bool:
        """Return whether robots should look at the object of a question again."""
        is_likely = self._corrections.pooled_probability(question) > LIKELY_ABOVE
        return (
            question.phase is QuestionPhase.OPEN
            and question.second_looks < self._settings.second_look_views
            and (is_likely or not _is_missing(question))
        )

    def give_up(self, question: QuestionRow) -> op.SettleQuestion:
        """Return the operation that settles a question without a viewpoint."""
        on_map = self._mapped().same_as(question.about)
        if _is_missing(question):
            return _undecided(question, on_map)
        about = on_map or question.about
        return op.settlement(question, QuestionPhase.ASKING, about, 'no new viewpoint is left')

    def _mapped(self) -> _MappedObjects:
        return _MappedObjects(self._sharing, self._settings.second_look_confidence)

    def _new_questions(
        self, state: ScoutNotification, tracks: Tracks, mapped: _MappedObjects, now_ns: int
    ) -> Iterator[op.OpenQuestion]:
        """Yield a question for each track that has been uncertain for long enough."""
        object_id_by_track = self._sharing.map.taken_for()
        probabilities = track_probabilities(tracks)
        eligible = (
            (tracks.moving < MOVING_PROBABILITY)
            & (now_ns - tracks.last_seen_ns < TRACK_AGE_MAX_NS)
            & (probabilities > 0.0)
            & ~self._sharing.map.are_teammates(tracks)
        )
        for index in np.flatnonzero(eligible).tolist():
            number = int(tracks.numbers[index])
            if (history := self._histories.get(number)) is None:
                continue
            label = tracks.labels[tracks.log_beliefs[index].argmax()]
            position = tracks.states[index, :3].tolist()
            tracked = SeenObject('', label, float(probabilities[index]), *position)
            on_map = mapped.with_id(object_id_by_track.get(number, 0)) or mapped.same_as(tracked)
            if on_map is None:
                tracked_ns = tracks.last_seen_ns[index] - tracks.first_seen_ns[index]
                is_uncertain = tracked_ns >= TRACKED_MIN_NS
            else:
                is_uncertain = not mapped.is_certain(on_map)
            if not is_uncertain:
                history.uncertain_since_ns = now_ns
            elif now_ns - history.uncertain_since_ns >= UNCERTAIN_NS:
                # The time starts again, so that a lost proposal is retried at this interval.
                history.uncertain_since_ns = now_ns
                about = on_map or tracked
                if not any(question.about.is_same(about) for question in state.questions):
                    yield op.OpenQuestion(about, history.first_view, self._limit_ms)

    def _judges(self, question: QuestionRow, state: ScoutNotification) -> bool:
        # Two robots judge: the leader may have no camera, and the last to look may be gone.
        return state.leads or question.views[-1].robot == self._robot

    def _reopened(
        self, state: ScoutNotification, mapped: _MappedObjects, now_ns: int
    ) -> Iterator[op.OpenQuestion]:
        """Yield the decided questions whose objects have left the map; one miss can cause that."""
        earlier = self._lost_ns
        self._lost_ns = {}
        for question in state.questions:
            about = question.about
            if question.phase is not QuestionPhase.DECIDED or not self._judges(question, state):
                continue
            if mapped.same_as(about) is not None:
                continue
            lost_ns = earlier.get(question.number, now_ns)
            if now_ns - lost_ns < LOST_NS:
                self._lost_ns[question.number] = lost_ns
            elif can_reopen(each for each in state.questions if each.about.is_same(about)):
                doubted = replace(about, probability=LIKELY_ABOVE)
                yield op.OpenQuestion(doubted, question.views[0], self._limit_ms)

    def _verdict(
        self, question: QuestionRow, mapped: _MappedObjects, state: ScoutNotification
    ) -> op.SettleQuestion | None:
        """Return the operation that settles a question; None while it should stay as it is."""
        on_map = mapped.same_as(question.about)
        if on_map is not None and mapped.is_certain(on_map):
            return op.settlement(question, QuestionPhase.DECIDED, on_map, '')
        if question.phase is not QuestionPhase.OPEN or self.needs_look(question):
            return None
        has_look = any(look.number == question.number for look in state.looks)
        if has_look or state.time_ms - question.changed_ms < SETTLE_MS:
            return None
        return _undecided(question, on_map)


def _undecided(question: QuestionRow, on_map: SeenObject | None) -> op.SettleQuestion:
    """Return the operation that settles a question after its last look."""
    detected = question.count_views(LookResult.DETECTED)
    shown = detected + question.count_views(LookResult.EMPTY)
    reason = f'detected from {detected} of {shown} viewpoints that showed the place'
    if on_map is None and _is_missing(question):
        return op.settlement(question, QuestionPhase.NOT_THERE, question.about, reason)
    return op.settlement(question, QuestionPhase.ASKING, on_map or question.about, reason)


def _is_missing(question: QuestionRow) -> bool:
    """Return whether enough looks have found nothing, and at least as many as found the object."""
    detections = question.count_views(LookResult.DETECTED)
    return question.count_views(LookResult.EMPTY) >= max(MISSES_MIN, detections)
