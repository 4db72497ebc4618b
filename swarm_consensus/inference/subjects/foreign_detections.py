"""
Turns the detections of the user's own detector node into beliefs on a subject with `detect`.

Unlike a model file, a topic does not list its classes: a `class_id` is a name or a number. A label
that cannot match would make every image a miss. So misses count only once `labels` or a detection
confirms each label of the subject, and not after a `class_id` that shows a mistake.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import difflib
import math
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.labels import abridged
from swarm_consensus.inference.subjects.presence import PresenceFilter
from swarm_consensus.inference.subjects.questions import detected_classes, grouped

# The score of each `class_id` of one box.
Hypotheses = Sequence[tuple[str, float]]

EVEN_ODDS = (math.log(0.5), math.log(0.5))
# A `class_id` this similar to a label that was never seen suggests a misspelling, 0..1.
SIMILARITY_MIN = 0.8
CLASS_IDS_KEPT = 10
CLASS_ID_CHARACTERS_SHOWN = 40
_GIVE_LABELS = "give this entry the detector's `labels` or `labels_file`"


class ForeignDetections:
    """
    The belief of one topic on one subject.

    :param wanted: the labels of `detect`.
    :param labels: the detector's labels by class number; empty if they are unknown.
    :ivar problem: why the last message could not count as a miss, or ''.
    """

    def __init__(self, wanted: Sequence[str], labels: Sequence[str]) -> None:
        self._wanted = {label.casefold() for label in wanted}
        self._label_of = {label.casefold(): label.casefold() for label in labels}
        self._label_of |= {str(number): label.casefold() for number, label in enumerate(labels)}
        self._unseen = frozenset(self._wanted)
        self._others: tuple[str, ...] = ()
        self._mismatch = ''
        self._presence = PresenceFilter()
        self.problem = ''

    @property
    def unconfirmed(self) -> str:
        """Describe the labels that neither `labels` nor a detection confirms; '' without any."""
        if self._label_of or not self._unseen:
            return ''
        others = f', only {abridged(self._others)}' if self._others else ''
        return f'no detection has had the class_id {abridged(sorted(self._unseen))}{others}'

    @property
    def _counts_misses(self) -> bool:
        return not self.problem and not self.unconfirmed

    def update(
        self,
        boxes: Sequence[Hypotheses],
        stamp_ns: int,
        sighting_score: float,
        absent_after_s: float,
    ) -> tuple[float, float] | None:
        """Take the boxes of an image; return the log-likelihoods of absent and present, if any."""
        counted_misses = self._counts_misses
        best = self.best_score(boxes)
        if not self._counts_misses and best < sighting_score:
            # The box may be the object, so `absent` ends now and not when it expires.
            self._presence = PresenceFilter()
            return EVEN_ODDS if counted_misses else None
        self._presence.sighting_score = sighting_score
        self._presence.absent_after_s = absent_after_s
        return self._presence.update(best, stamp_ns)

    def best_score(self, boxes: Sequence[Hypotheses]) -> float:
        """Return the best score of the wanted labels in an image, and set `problem`."""
        scored = [box for box in boxes if any(0 < score <= 1 for _, score in box)]
        best = max(map(self._score_of, scored), default=0.0)
        if self._unseen != self._wanted:
            self._mismatch = ''
        elif not self._mismatch:
            self._mismatch = next(filter(None, map(self._mismatch_of, scored)), '')
        self.problem = self._mismatch
        if len(scored) < len(boxes):
            self.problem = 'a detection has no score: it must be above 0, and at most 1'
        return best

    def _score_of(self, box: Hypotheses) -> float:
        """Return the best score of the wanted labels, and record the classes."""
        best = 0.0
        for class_id, score in box:
            label = self._label_of.get(class_id.casefold(), class_id.casefold())
            if label in self._wanted:
                self._unseen -= {label}
                best = max(best, score) if score <= 1 else best
            elif len(self._others) < CLASS_IDS_KEPT and _shown(class_id) not in self._others:
                self._others += (_shown(class_id),)
        return best

    def _mismatch_of(self, box: Hypotheses) -> str:
        """Return why the best class of a box shows that the wanted labels cannot match, or ''."""
        class_id, _ = max(box, key=lambda hypothesis: hypothesis[1])
        found = f'class_id {_shown(class_id)}'
        if self._label_of:
            is_known = class_id.casefold() in self._label_of
            return '' if is_known else f"{found} is not in `labels`: list all of the detector's"
        if not class_id or not class_id.isprintable():
            return f'{found} is no name or number: correct the detector'
        if all(label.isdecimal() != class_id.isdecimal() for label in self._wanted):
            if class_id.isdecimal():
                return f'{found} is a number, but `detect` has names: {_GIVE_LABELS}'
            return f'{found} is a name, but `detect` has numbers: write the name there'
        is_similar = difflib.get_close_matches(class_id.casefold(), self._wanted, 1, SIMILARITY_MIN)
        if is_similar and not class_id.isdecimal():
            return f'{found} is nearly a label of `detect`: correct that, or {_GIVE_LABELS}'
        return ''


def _shown(class_id: str) -> str:
    return repr(class_id[:CLASS_ID_CHARACTERS_SHOWN])


def foreign_detections(values: Mapping[str, Any]) -> dict[str, ForeignDetections]:
    """
    Return the state of each subject, given the parameters of detections_node.

    :raises ValueError: they are invalid; the message begins with the parameter.
    """
    if not values['topic']:
        raise ValueError("topic is empty; name the detector's topic")
    validate_topic('topic', values['topic'])
    if not values['detect']:
        raise ValueError('detect is empty; it must name a subject and its labels')
    if values['labels']:
        try:
            detected_classes(values['labels'], values['detect'])
        except ModelError as error:
            raise ValueError(str(error)) from None
    return {
        subject: ForeignDetections(wanted, values['labels'])
        for subject, wanted in grouped(values['detect']).items()
    }
