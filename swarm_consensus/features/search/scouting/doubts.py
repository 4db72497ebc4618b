"""One robot's part in the questions: it opens and settles them, and applies people's answers."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
import math

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.rigid import Floats
from swarm_consensus.features.objects.perception.labels import SCORE_MAX
from swarm_consensus.features.objects.perception.tracker import Tracks
from swarm_consensus.features.objects.runtime.labels import label_scores, object_name
from swarm_consensus.features.objects.runtime.sharing import MapSharing
from swarm_consensus.features.recall.store.sightings import ObjectSighting
from swarm_consensus.features.search.messages import ScoutNotification
from swarm_consensus.features.search.protocol import operations as op
from swarm_consensus.features.search.protocol.rows import (
    SAME_M,
    LookResult,
    QuestionImage,
    QuestionPhase,
    QuestionRow,
    SeenObject,
    Viewpoint,
)
from swarm_consensus.features.search.protocol.table import IMAGES_MAX, QUESTIONS_MAX
from swarm_consensus.features.search.scouting.sight import Lookout
from swarm_consensus.features.search.settings import SearchSettings
from swarm_consensus.features.tasks.protocol.itinerary import TaskPlace

# A question is opened after the map has had this long to decide without it.
UNCERTAIN_NS = 4 * SECOND
# A weak track must have been seen over this time, and any track within the longer one.
KEPT_NS, RECENT_NS = SECOND, 600 * SECOND
# The evidence of a look gets this long to reach the map and its subject.
SETTLE_MS = 5_000
# The map counts only detections. A look that finds nothing multiplies an object's odds by this.
MISS_ODDS = 0.25
MISSES_MIN = 2
# An image replaces one that was taken from this much farther away.
CLOSER = 1.2
Crop = Callable[[ObjectSighting], bytes]


@dataclass(slots=True)
class _Sighted:
    """The closest sighting of a track, and since when the track has been uncertain."""

    view: Viewpoint
    since_ns: int
    away_m: float = math.inf
    jpeg: bytes = b''


def tracks_at(tracks: Tracks, about: SeenObject) -> list[int]:
    """Return the rows of the tracks at the place of an object."""
    apart = np.linalg.norm(tracks.states[:, :3] - (about.x, about.y, about.z), axis=1)
    return [int(each) for each in np.flatnonzero(apart <= SAME_M)]


def _probabilities(tracks: Tracks) -> Floats:
    return np.asarray(tracks.existence * np.exp(tracks.log_beliefs).max(axis=1, initial=0.0))


class Doubts:
    """
    Follows the certainty of this robot's tracks and of the map.

    :param crop: returns a JPEG of an object that the camera has just seen, or b''.
    """

    def __init__(
        self, robot: str, settings: SearchSettings, sharing: MapSharing, crop: Crop | None
    ) -> None:
        self._robot, self._settings, self._sharing, self._crop = robot, settings, sharing, crop
        self._sighted: dict[int, _Sighted] = {}
        self._questions: dict[int, QuestionRow] = {}
        self._has_stepped = False
        # The best image for each unfinished question, which outlives its track.
        self._pictured: dict[int, _Sighted] = {}
        # A person's answer, for each track that was at its place when the answer came.
        self._answered: dict[int, QuestionRow] = {}
        sharing.amend = self._amended

    def see(self, lookout: Lookout, tracks: Tracks, stamp_ns: int) -> None:
        """Note from where the tracks in an image were seen."""
        numbers = tracks.numbers.tolist()
        self._sighted = {each: self._sighted[each] for each in numbers if each in self._sighted}
        place = TaskPlace(*lookout.position.tolist())
        view = Viewpoint(self._robot, lookout.model, place, result=LookResult.DETECTED)
        for row in np.flatnonzero(tracks.last_seen_ns >= stamp_ns).tolist():
            known = self._sighted.setdefault(numbers[row], _Sighted(view, stamp_ns))
            position, size = tracks.states[row, :3].tolist(), tracks.sizes[row].tolist()
            away_m = math.dist(position[:2], lookout.position)
            if self._crop is not None and away_m * CLOSER < known.away_m:
                seen = ObjectSighting('', '', tuple(position), stamp_ns, size=tuple(size))
                if jpeg := self._crop(seen):
                    known.away_m, known.jpeg = away_m, jpeg

    def step(self, state: ScoutNotification, now_ns: int) -> Iterator[op.RobotOperation]:
        """Yield the questions to open and to settle, and the images that a person needs."""
        mapped = self._mapped()
        before, self._questions = self._questions, {each.number: each for each in state.questions}
        # Answers from before this boot are not about the present tracks.
        before, self._has_stepped = before if self._has_stepped else self._questions, True
        if self._sharing.latest is not None:
            tracks = self._sharing.latest[0]
            for row in state.questions:
                if row.phase is QuestionPhase.ANSWERED and before.get(row.number) != row:
                    numbers = tracks.numbers[tracks_at(tracks, row.about)].tolist()
                    self._answered |= dict.fromkeys(numbers, row)
            yield from self._images(state.questions, tracks)
            if sum(not each.phase.ended for each in state.questions) < QUESTIONS_MAX:
                yield from self._new_questions(state, tracks, mapped, now_ns)
        for row in state.questions:
            # The leader may have no camera, and the last robot that looked may be gone.
            if not row.phase.ended and (state.leads or row.views[-1].robot == self._robot):
                pending = any(each.number == row.number for each in state.looks)
                waited = not pending and state.time_ms - row.changed_ms >= SETTLE_MS
                if settled := self._verdict(row, mapped, waited):
                    yield settled

    def needs_look(self, row: QuestionRow) -> bool:
        """Return whether robots should look at the object of a question again."""
        left = len(row.views) <= self._settings.second_look_views
        return row.phase is QuestionPhase.OPEN and left and not _is_missing(row)

    def give_up(self, row: QuestionRow) -> op.SettleQuestion:
        """Return the end of a question for which no viewpoint is left."""
        about = _mapped_at(self._mapped(), row.about) or row.about
        reason = 'no new viewpoint is left'
        return op.SettleQuestion(row.number, len(row.views), QuestionPhase.ASKING, about, reason)

    def _mapped(self) -> dict[SeenObject, bool]:
        """Return the objects of the map, and whether each is certain."""
        objects, labels = self._sharing.map.objects(), self._sharing.labels
        if objects is None:
            return {}
        found = {}
        for identity, scores, position in zip(
            objects.identities,
            label_scores(objects, labels.decided),
            objects.positions.tolist(),
            strict=True,
        ):
            label, score = next(iter(scores.items()), ('', 0.0))
            sure = score >= self._settings.second_look_confidence
            about = SeenObject(object_name(identity.id), label, min(score, 1.0), *position)
            found[about] = sure and not labels.is_undecided(identity, label)
        return found

    def _new_questions(
        self, state: ScoutNotification, tracks: Tracks, mapped: dict[SeenObject, bool], now_ns: int
    ) -> Iterator[op.OpenQuestion]:
        ids, probabilities = self._sharing.map.taken_for(), _probabilities(tracks)
        by_id, limit_ms = {x.id: x for x in mapped}, round(self._settings.second_look_timeout * 1e3)
        usable = (tracks.moving < 0.5) & (now_ns - tracks.last_seen_ns < RECENT_NS)
        usable &= (probabilities > 0.0) & ~self._sharing.map.are_teammates(tracks)
        for row in np.flatnonzero(usable).tolist():
            number = int(tracks.numbers[row])
            if (sighted := self._sighted.get(number)) is None:
                continue
            label = tracks.labels[tracks.log_beliefs[row].argmax()]
            own = SeenObject('', label, float(probabilities[row]), *tracks.states[row, :3].tolist())
            about = by_id.get(object_name(ids.get(number, 0))) or _mapped_at(mapped, own) or own
            brief = about is own and tracks.last_seen_ns[row] - tracks.first_seen_ns[row] < KEPT_NS
            if mapped.get(about) or brief:
                sighted.since_ns = now_ns
            elif now_ns - sighted.since_ns >= UNCERTAIN_NS:
                sighted.since_ns = now_ns
                if not any(each.about.is_same(about) for each in state.questions):
                    yield op.OpenQuestion(about, sighted.view, limit_ms)

    def _verdict(
        self, row: QuestionRow, mapped: dict[SeenObject, bool], waited: bool
    ) -> op.SettleQuestion | None:
        about, (detected, empty) = _mapped_at(mapped, row.about), _counts(row)
        reason = f'detected from {detected} of {detected + empty} viewpoints that showed the place'
        if about is not None and mapped[about]:
            phase, reason = QuestionPhase.DECIDED, ''
        elif row.phase is not QuestionPhase.OPEN or not waited or self.needs_look(row):
            return None
        elif about is None and _is_missing(row):
            phase = QuestionPhase.NOT_THERE
        else:
            phase = QuestionPhase.ASKING
        return op.SettleQuestion(row.number, len(row.views), phase, about or row.about, reason)

    def _images(self, questions: Sequence[QuestionRow], tracks: Tracks) -> Iterator[QuestionImage]:
        before, self._pictured = self._pictured, {}
        room = sum(len(each.pictured) for each in questions) < IMAGES_MAX
        for row in questions if self._crop else ():
            if row.phase.ended or self._robot in row.pictured:
                continue
            own = map(self._sighted.get, tracks.numbers[tracks_at(tracks, row.about)].tolist())
            if known := [each for each in (before.get(row.number), *own) if each and each.jpeg]:
                best = self._pictured[row.number] = min(known, key=lambda each: each.away_m)
                if room and row.phase is QuestionPhase.ASKING:
                    yield QuestionImage(row.number, self._robot, best.jpeg)

    def _amended(self, tracks: Tracks) -> Tracks:
        """Return the tracks to share: with people's answers, and less likely after misses."""
        rows = [x for x in self._questions.values() if x.operator or _counts(x)[1]]
        if not rows:
            return tracks
        numbers = tracks.numbers.tolist()
        self._answered = {each: self._answered[each] for each in numbers if each in self._answered}
        sure = _probabilities(tracks) >= self._settings.second_look_confidence
        factors, named = np.ones(len(numbers)), {}
        for row in rows:
            for at in tracks_at(tracks, row.about):
                meant = self._answered.get(numbers[at]) == row
                if meant and row.answer:
                    named[at] = row.answer
                # Any other certain track stays, since a real object may be put there later.
                elif not row.answer and (meant or not sure[at]):
                    factors[at] = 0.0 if row.operator else MISS_ODDS ** _counts(row)[1]
        labels = tuple(dict.fromkeys((*tracks.labels, *named.values())))
        added, unlikely = len(labels) - len(tracks.labels), math.log(1e-6)
        beliefs = np.pad(tracks.log_beliefs, ((0, 0), (0, added)), constant_values=unlikely)
        existence = factors * tracks.existence / (1.0 - (1.0 - factors) * tracks.existence)
        for at, label in named.items():
            beliefs[at], existence[at] = unlikely, SCORE_MAX
            beliefs[at, labels.index(label)] = 0.0
        return replace(tracks, labels=labels, log_beliefs=beliefs, existence=existence)


def _mapped_at(mapped: dict[SeenObject, bool], about: SeenObject) -> SeenObject | None:
    same = [each for each in mapped if each.is_same(about)]
    return max(same, key=lambda each: (each.id == about.id, each.probability), default=None)


def _counts(row: QuestionRow) -> tuple[int, int]:
    """Return how many viewpoints showed the place with a detection, and without one."""
    results = [each.result for each in row.views]
    return results.count(LookResult.DETECTED), results.count(LookResult.EMPTY)


def _is_missing(row: QuestionRow) -> bool:
    detected, empty = _counts(row)
    return empty >= max(MISSES_MIN, detected)
