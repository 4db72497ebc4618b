"""Which images a robot keeps, and which one it finds for a belief at some time."""

import io

import numpy as np
from PIL import Image

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.thumbnails import ring
from swarm_consensus.features.thumbnails.ring import ThumbnailRing
from swarm_consensus.inference.belief_changes import BeliefChanges
from swarm_consensus.inference.detection.detector import Boxes
from swarm_consensus.inference.detection.drawing import small_jpeg
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.spec import Color
from swarm_consensus.inference.subjects.presence import PresenceFilter


def chosen(scores, rate_hz=10):
    """Return the label and the detector's score of each chosen image."""
    presence, changes, found = PresenceFilter(), BeliefChanges(), []
    for number, score in enumerate(scores):
        now_ns = number * SECOND // rate_hz
        absent, present = np.exp(presence.update(score, now_ns))
        label = 'present' if present > absent else 'absent'
        if changes.is_changed_by('door', label, max(absent, present), now_ns):
            found.append((label, score))
    return found


def test_image_behind_present_is_a_sighting_and_a_steady_scene_adds_none():
    visit = [0.0] * 50 + [0.9] * 50 + [0.0] * 2 + [0.9] * 50 + [0.0] * 50
    found = chosen(visit)
    assert set(found) == {('absent', 0.0), ('present', 0.9)}
    assert chosen(visit + [0.0] * 1000) == found


def test_flapping_belief_gives_at_most_four_images_a_second():
    changes = BeliefChanges()
    images = [changes.is_changed_by('sign', 'ab'[n % 2], 0.9, n * SECOND // 30) for n in range(300)]
    assert 30 <= sum(images) <= 40


def test_first_image_after_a_long_pause_is_chosen():
    changes = BeliefChanges()
    images = [changes.is_changed_by('sign', 'stop', 0.9, at * SECOND) for at in (0, 5, 10, 60)]
    assert images == [True, False, False, True]


def test_find_returns_the_image_whose_interval_contains_the_time():
    images = ThumbnailRing()
    for at_s, label in enumerate(['absent', 'present', 'absent', 'present']):
        images.add('door', label, b'%d' % at_s, 10.0 * at_s)
    # The evidence may be a little earlier or later than the decision's time on this clock.
    assert [images.find('door', 'present', at).jpeg for at in (9.5, 15, 20.5, 999)] == [
        *(b'1', b'1', b'1', b'3')
    ]
    assert images.find('door', 'present', 25.0) is None
    assert images.find('gate', 'present', 15.0) is None


def test_find_selects_the_camera_with_the_requested_label():
    images = ThumbnailRing()
    images.add('door@front', 'present', b'front', 1.0)
    images.add('door@rear', 'absent', b'rear', 2.0)
    assert images.find('door', 'present', 9.0).jpeg == b'front'


def test_ring_is_bounded_and_keeps_the_image_of_a_steady_subject():
    images = ThumbnailRing()
    images.add('steady', 'a', b'old', 0.0)
    for number in range(1000):
        images.add('flaps', 'ab'[number % 2], bytes(20_000), 10.0 * number)
    assert sum(each.size_bytes for each in images._images) <= ring.BYTES_MAX
    assert images.find('steady', 'a', 9000.0) and not images.find('flaps', 'a', 1.0)
    images.add('steady', 'a', bytes(ring.IMAGE_BYTES_MAX), 10_000.0)
    assert images.find('steady', 'a', 10_005.0) is None
    for number in range(1000):
        images.add(f'thing/{number}', 'a', b'', 20_000.0)
    assert len(images._images) == ring.COUNT_MAX


def test_thumbnail_has_the_boxes_at_its_own_scale():
    pixels = pixels_of(np.zeros((720, 1280, 3), np.uint8), Color.RGB)
    boxes = Boxes(np.array([[640.0, 360.0, 1200.0, 700.0]]), np.array([0.9]), np.array([0]))
    image = np.asarray(Image.open(io.BytesIO(small_jpeg(pixels, boxes, ['person']))))
    assert image.shape == (180, 320, 3)
    rows, columns = np.nonzero(image[..., 0] > 60)
    corners = columns.min(), rows.min(), columns.max(), rows.max()
    assert np.allclose(corners, [160, 90, 300, 175], atol=2)
