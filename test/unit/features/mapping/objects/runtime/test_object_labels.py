"""Tests that robots report their own label beliefs and the map shows the decided label."""

from __future__ import annotations

from dataclasses import replace
import math

import numpy as np
import pytest
from rclpy.serialization import deserialize_message
from swarm_testing.virtual_swarm import policy

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Decision, Level, Status
from swarm_consensus.features.mapping.objects.landmarks.localization import LocalizationResult
from swarm_consensus.features.mapping.objects.map.alignment import Alignment
from swarm_consensus.features.mapping.objects.map.identities import Identity
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.node.convert import map_to_serialized
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.objects.runtime.labels import (
    PERIOD_NS,
    ObjectLabels,
    label_scores,
)
from swarm_consensus.msg import ObjectMap

THING = policy(3, name='thing', labels=('cup', 'jug'))
SEEN_NS = 10 * PERIOD_NS
MAP = LikelyObjects(
    1,
    (Identity(3, (7,)), Identity(4)),
    np.zeros((2, 3)),
    np.zeros((2, 3, 3)),
    np.zeros((2, 3)),
    np.zeros((2, 3)),
    np.array([0.9, 0.9]),
    ('cup', 'jug'),
    np.array([[0.6, 0.4, 0.0], [0.9, 0.1, 0.0]]),
    (('a',), ('a',)),
)


def tracks(*beliefs: tuple[float, float, float], seen_ns: int = SEEN_NS) -> Tracks:
    """Return tracks 1, 2, ... that are a jug, a cup or a dog with these probabilities."""
    count = len(beliefs)
    times = np.full(count, seen_ns)
    return Tracks(
        np.arange(1, count + 1),
        np.zeros((count, 6)),
        np.zeros((count, 6, 6)),
        np.zeros((count, 3)),
        np.zeros(count),
        np.ones(count),
        times,
        times,
        ('jug', 'cup', 'dog'),
        np.log(beliefs),
    )


def decided(choice: str, status: Status = Status.DECIDED) -> Decision:
    return Decision(
        'thing/object_7', 1, choice, b'', 0.97, Level.COMMITTED, status, 5, 1, 'a', (), 0.0, ''
    )


def test_label_beliefs_use_subject_labels_and_are_rate_limited() -> None:
    labels = ObjectLabels(THING)
    seen = tracks((0.2, 0.8, 0.0001), (0.1, 0.1, 0.8), (0.5, 0.5, 0.0001))
    # The third track is not on the map yet; the second most likely has another label.
    (belief,) = labels.beliefs(seen, {1: 3, 2: 4}, SEEN_NS + 5)
    assert (belief.subject, belief.age_ns) == ('thing/object_3', 5)
    assert belief.log_likelihood == pytest.approx((0.0, math.log(0.25)), abs=0.05)
    assert labels.beliefs(seen, {1: 3, 2: 4}, SEEN_NS + PERIOD_NS) == []
    again = tracks((0.2, 0.8, 0.0001), seen_ns=SEEN_NS + PERIOD_NS)
    assert len(labels.beliefs(again, {1: 3}, SEEN_NS + PERIOD_NS)) == 1


def test_a_weak_track_gives_a_weak_belief() -> None:
    weak = replace(tracks((1e-9, 1.0, 1e-9)), existence=np.array([0.6]))
    (belief,) = ObjectLabels(THING).beliefs(weak, {1: 3}, SEEN_NS)
    assert belief.log_likelihood == pytest.approx((0.0, math.log(0.2 / 0.8)))


@pytest.mark.parametrize(
    ('age_max_s', 'quorum', 'too_old'), [(2, 1, True), (30, 1, False), (0, 1, False), (0, 2, False)]
)
def test_only_evidence_age_max_limits_the_age(age_max_s: int, quorum: int, too_old: bool) -> None:
    subject = replace(THING, evidence_age_max_ns=age_max_s * SECOND, quorum=quorum)
    assert ObjectLabels(subject).is_too_old(11.0) == too_old


def located(landmarks: Tracks) -> LocalizationResult:
    """Return an estimate whose odometry frame has its origin at x = -2 m."""
    odometry = Alignment(0.0, np.array([-2.0, 0.0]), (), 0.0, 0.0)
    return LocalizationResult(SEEN_NS, 1, landmarks, np.zeros(3), np.eye(3), odometry, None, (), '')


LANDMARK = tracks((0.01, 0.98, 0.01), seen_ns=PERIOD_NS)
TRACK = replace(
    tracks((0.7, 0.2, 0.1)),
    states=np.array([[2.1, 0.0, 0.0, 0.0, 0.0, 0.0]]),
    existence=np.array([0.8]),
    labels=('cup', 'jug', 'cat'),
)


def test_landmark_takes_track_stamp_together_with_its_evidence() -> None:
    found = located(LANDMARK).with_current_labels(TRACK)
    assert (found.last_seen_ns.tolist(), found.existence.tolist()) == ([SEEN_NS], [0.8])
    assert np.exp(found.log_beliefs[0]) == pytest.approx([0.2, 0.7, 0.0])
    assert LANDMARK.last_seen_ns.tolist() == [PERIOD_NS]


def test_a_track_renews_only_the_nearest_landmark() -> None:
    two = tracks((0.01, 0.98, 0.01), (0.01, 0.98, 0.01), seen_ns=PERIOD_NS)
    two.states[0, 0] = 0.3
    assert located(two).with_current_labels(TRACK).last_seen_ns.tolist() == [PERIOD_NS, SEEN_NS]


@pytest.mark.parametrize(
    'other',
    [
        replace(TRACK, states=TRACK.states + (0.5, 0.0, 0.0, 0.0, 0.0, 0.0)),
        replace(TRACK, labels=('jug', 'cup', 'cat')),
        replace(TRACK, moving=np.array([0.9])),
        replace(TRACK, last_seen_ns=np.array([0])),
        replace(TRACK, labels=(), log_beliefs=np.zeros((1, 0))),
        TRACK.take(np.array([False])),
    ],
    ids=['far', 'other_label', 'moving', 'older', 'no_labels', 'no_tracks'],
)
def test_a_landmark_without_a_matching_track_keeps_its_old_stamp(other: Tracks) -> None:
    found = located(LANDMARK).with_current_labels(other)
    assert found.last_seen_ns.tolist() == [PERIOD_NS]
    assert (found.log_beliefs == LANDMARK.log_beliefs).all()


def test_decided_label_is_shown_in_map_after_object_id_changes() -> None:
    labels = ObjectLabels(THING)
    assert labels.open(MAP) == ['thing/object_3', 'thing/object_4', 'thing/object_7']
    assert labels.hear('thing/object_7', decided('jug'))
    assert not labels.hear('thing/object_7', decided('jug'))
    assert labels.open(MAP) == ['thing/object_3', 'thing/object_4']
    message = deserialize_message(map_to_serialized(MAP, 'map', 0, labels.decided), ObjectMap)
    first, second = message.objects
    assert (first.labels, first.level, first.status) == (['jug'], Level.COMMITTED, Status.DECIDED)
    assert list(first.probabilities) == pytest.approx([0.9 * 0.4])
    assert (second.labels[0], second.level) == ('cup', Level.FUSED)
    # A final decision stops further beliefs; a low-confidence one may still be replaced.
    assert labels.beliefs(tracks((0.2, 0.8, 0.0001)), {1: 7}, SEEN_NS) == []
    labels.hear('thing/object_7', replace(decided('jug'), status=Status.LOW_CONFIDENCE))
    assert len(labels.beliefs(tracks((0.2, 0.8, 0.0001)), {1: 7}, SEEN_NS)) == 1


def test_probable_duplicate_is_not_decided_even_if_its_label_is() -> None:
    labels = ObjectLabels(THING)
    labels.hear('thing/object_7', decided('jug'))
    doubled = replace(MAP, duplicates=frozenset({3}))
    message = deserialize_message(map_to_serialized(doubled, 'map', 0, labels.decided), ObjectMap)
    assert [each.status for each in message.objects] == [Status.LOW_CONFIDENCE, Status.DECIDED]


def test_expired_decision_leaves_the_likeliest_label_with_low_confidence() -> None:
    labels = ObjectLabels(replace(THING, revise=True))
    expired = decided('', Status.UNDECIDED)

    def shown() -> tuple[str, int]:
        serialized = map_to_serialized(MAP, 'map', 0, labels.decided)
        first = deserialize_message(serialized, ObjectMap).objects[0]
        return first.labels[0], first.status

    assert labels.hear('thing/object_3', decided('jug'))
    assert not labels.hear('thing/object_3', replace(decided('jug'), oldest_age_s=2.0))
    assert labels.hear('thing/object_3', expired)
    assert not labels.hear('thing/object_3', replace(expired, oldest_age_s=9.0, reason='9 s'))
    assert shown() == ('cup', Status.LOW_CONFIDENCE)
    assert labels.is_undecided(MAP.identities[0], 'cup')
    assert labels.hear('thing/object_7', decided('jug'))
    assert shown() == ('jug', Status.DECIDED)
    assert labels.hear('thing/object_7', None)
    assert shown() == ('cup', Status.LOW_CONFIDENCE)


def test_subjects_are_in_use_until_their_objects_leave_the_map() -> None:
    labels = ObjectLabels(replace(THING, keep_ns=SECOND), restored=[4, 9])
    assert labels.in_use(None).subjects == ('thing/object_4', 'thing/object_9')
    assert labels.in_use(MAP).subjects == tuple(map(labels.subject, (3, 4, 7, 9)))
    assert labels.in_use(MAP) is None
    assert labels.in_use(None).subjects == ('thing/object_9',)
    assert ObjectLabels(THING).in_use(MAP) is None


def test_correlated_decision_is_not_discounted_again_by_the_existence() -> None:
    decision = replace(decided('cup'), confidence=0.8)
    assert label_scores(replace(MAP, correlation=0.9), lambda _: decision)[1] == {'cup': 0.8}
