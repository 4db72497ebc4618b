"""This robot's tracks, as its questions need them: where they were seen, and their images."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.fleet.search.protocol.rows import (
    SAME_M,
    LookResult,
    QuestionImage,
    QuestionPhase,
    QuestionRow,
    SeenObject,
    Viewpoint,
)
from swarm_consensus.features.fleet.search.protocol.table import IMAGES_MAX
from swarm_consensus.features.fleet.search.scouting.visibility import RobotCamera
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.recall.store.sightings import ObjectSighting

# A track gets no question or answer if it moves with this probability.
MOVING_PROBABILITY = 0.5
# An image replaces one that was taken from this many times its distance.
CLOSER_FACTOR = 1.2
# Returns a JPEG of an object that the camera has just seen, or b''.
Crop = Callable[[ObjectSighting], bytes]


def tracks_at(tracks: Tracks, about: SeenObject) -> list[int]:
    """Return the indices of the tracks at the place of an object."""
    distance_m = np.linalg.norm(tracks.states[:, :3] - about.position, axis=1)
    return [int(index) for index in np.flatnonzero(distance_m <= SAME_M)]


def track_numbers_at(tracks: Tracks, about: SeenObject) -> list[int]:
    """Return the numbers of the tracks at the place of an object; they last, unlike indices."""
    return [int(tracks.numbers[index]) for index in tracks_at(tracks, about)]


def track_probabilities(tracks: Tracks) -> Floats:
    """Return the probability that each track is real and has its likeliest label."""
    return np.asarray(tracks.existence * np.exp(tracks.log_beliefs).max(axis=1, initial=0.0))


@dataclass(slots=True)
class TrackHistory:
    """
    What this robot remembers of one track.

    :param first_view: the viewpoint from which it was first seen.
    :param uncertain_since_ns: when it was new or certain, or was last considered for a question.
    :param jpeg: its closest image, taken from `jpeg_distance_m`; b'' if there is none.
    """

    first_view: Viewpoint
    uncertain_since_ns: int
    jpeg: bytes = b''
    jpeg_distance_m: float = math.inf


class TrackHistories:
    """The histories of the live tracks, and the images that they contribute to questions."""

    def __init__(self, robot: str, crop: Crop | None) -> None:
        self._robot = robot
        self._crop = crop
        self._by_track: dict[int, TrackHistory] = {}
        # The history with the best image for each unfinished question; it outlives its track.
        self._by_question: dict[int, TrackHistory] = {}

    def get(self, track_number: int) -> TrackHistory | None:
        """Return the history of a track; None if no processed image has shown it."""
        return self._by_track.get(track_number)

    def see(self, camera: RobotCamera, tracks: Tracks, stamp_ns: int) -> None:
        """Update the histories of the tracks in an image, and forget those that have ended."""
        numbers = tracks.numbers.tolist()
        self._by_track = {each: self._by_track[each] for each in numbers if each in self._by_track}
        place = TaskPlace(*camera.position.tolist())
        view = Viewpoint(self._robot, camera.model, place, result=LookResult.DETECTED)
        for index in np.flatnonzero(tracks.last_seen_ns >= stamp_ns).tolist():
            history = self._by_track.setdefault(numbers[index], TrackHistory(view, stamp_ns))
            x_m, y_m, z_m = tracks.states[index, :3].tolist()
            distance_m = math.dist((x_m, y_m), camera.position)
            if self._crop is None or distance_m * CLOSER_FACTOR >= history.jpeg_distance_m:
                continue
            size = tuple(tracks.sizes[index].tolist())
            if jpeg := self._crop(ObjectSighting('', '', (x_m, y_m, z_m), stamp_ns, size=size)):
                history.jpeg = jpeg
                history.jpeg_distance_m = distance_m

    def images(self, questions: Sequence[QuestionRow], tracks: Tracks) -> Iterator[QuestionImage]:
        """Keep the best image for each question, and yield those that a person needs now."""
        if self._crop is None:
            return
        earlier = self._by_question
        self._by_question = {}
        has_room = sum(len(question.pictured) for question in questions) < IMAGES_MAX
        for question in questions:
            if question.phase.ended or self._robot in question.pictured:
                continue
            histories = [earlier.get(question.number)]
            histories += map(self.get, track_numbers_at(tracks, question.about))
            with_image = [each for each in histories if each is not None and each.jpeg]
            if not with_image:
                continue
            best = min(with_image, key=lambda each: each.jpeg_distance_m)
            self._by_question[question.number] = best
            if has_room and question.phase is QuestionPhase.ASKING:
                yield QuestionImage(question.number, self._robot, best.jpeg)
