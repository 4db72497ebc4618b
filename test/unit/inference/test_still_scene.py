"""An unchanged image needs no run of the model, and any change that a model can see gets one."""

from itertools import pairwise

import numpy as np
import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.inference.images.changes import ReferenceImage, small_copy
from swarm_consensus.inference.images.placement import Placement
from swarm_consensus.inference.node.cpu.still_scene import SETTLING_S, StillScene
from swarm_consensus.inference.pixels import pixels_of, view_pixels
from swarm_consensus.inference.spec import Color
from swarm_consensus.inference.subjects.presence import PresenceFilter

WHOLE = Placement(0, 0, 480, 640, 0, 0, 312, 416)
PERIOD_S = 0.5


def room(contrast=1.0, seed=0):
    """Return an image with a gradient and the noise of a sensor."""
    gradient = np.linspace(20, 220, 640)[None, :, None]
    noise = np.random.default_rng(seed).normal(0, 2, (480, 640, 3))
    return contrast * (gradient + noise)


def cells(image, placement=WHOLE, dtype=np.uint8):
    return small_copy(pixels_of(image.astype(dtype), Color.RGB), placement)


def differ(first, second, *options):
    return ReferenceImage(cells(first, *options)).differs_from(cells(second, *options))


@pytest.mark.parametrize(
    ('contrast', 'dtype'), [(1, np.uint8), (0.15, np.uint8), (200, np.uint16), (0.01, np.float32)]
)
def test_distant_person_is_a_change_at_any_contrast_but_noise_is_not(contrast, dtype):
    later = room(contrast, seed=1)
    assert not differ(room(contrast), later, WHOLE, dtype)
    later[201:221, 301:309] -= 45 * contrast
    assert differ(room(contrast), later, WHOLE, dtype)


def test_light_that_changes_only_its_colour_is_a_change():
    red, green = room(), room()
    red[100:112, 100:112] = (200, 0, 0)
    green[100:112, 100:112] = (0, 102, 0)
    assert differ(red, green)


@pytest.mark.parametrize(
    ('encoding', 'items'), [('rgba8', 4), ('mono8', 1), ('yuyv', 2), ('bayer_rggb8', 1)]
)
def test_change_in_a_dark_image_is_found_in_each_encoding(encoding, items):
    def cells_of(image):
        stored = np.full((480, 640, items), 255 if items == 4 else 128, np.uint8)
        stored[..., : 3 if items == 4 else 1] = image[..., :1]
        pixels = view_pixels(
            stored.tobytes(),
            encoding=encoding,
            height=480,
            width=640,
            step=640 * items,
            is_bigendian=False,
            pixels_max=10**6,
        )
        return small_copy(pixels, WHOLE)

    reference = ReferenceImage(cells_of(room(0.3)))
    later = room(0.3, seed=1)
    assert not reference.differs_from(cells_of(later))
    later[201:221, 301:309] -= 15
    assert reference.differs_from(cells_of(later))


def test_only_the_region_of_the_model_counts_and_at_its_resolution():
    corner = Placement(0, 0, 100, 100, 0, 0, 224, 224)
    later = room()
    later[200:] = 0
    assert not differ(room(), later, corner)
    later[50:54, 50:54] = 255
    assert differ(room(), later, corner)


def run_times_s(image_at, result_at=lambda _: 0, camera_hz=30, taken=1):
    scene = StillScene()
    times_s = []
    for number in range(1, 10 * camera_hz, taken):
        time_s = number / camera_hz
        stamp_ns = round(time_s * SECOND)
        if not scene.can_skip(image_at(time_s), stamp_ns, number, PERIOD_S):
            scene.on_result(image_at(time_s), stamp_ns, result_at(time_s))
            times_s.append(time_s)
    return times_s


@pytest.mark.parametrize('camera_hz', [3, 7, 30])
def test_still_scene_is_renewed_in_time(camera_hz):
    still = cells(room())
    times_s = run_times_s(lambda _: still, camera_hz=camera_hz)
    intervals_s = [b - a for a, b in pairwise(times_s) if a > SETTLING_S + 0.5]
    assert PERIOD_S - 1.01 / camera_hz <= min(intervals_s) <= max(intervals_s) <= PERIOD_S + 1e-6


def test_images_that_the_budget_has_left_out_do_not_look_like_a_slow_camera():
    still = cells(room())
    assert len(run_times_s(lambda _: still, taken=9)) < 25


def test_change_runs_at_once_and_a_new_result_on_every_image_until_it_has_settled():
    empty, dark = cells(room()), cells(room(0.5))
    times_s = run_times_s(lambda at: empty if at < 5.11 else dark, lambda at: at >= 5.11)
    later_s = [at for at in times_s if at >= 5.11]
    assert later_s[:46] == [number / 30 for number in range(154, 200)]
    assert len(later_s) < 56


def test_slow_object_is_compared_with_the_last_run_and_not_with_the_last_image():
    still = cells(room())

    def fading(time_s):
        image = still.copy()
        image[50:54, 50:54] = 250 * (time_s % 2) / 2
        return image

    assert max(b - a for a, b in pairwise(run_times_s(fading))) < 0.25


@pytest.mark.parametrize('absent_after_s', [1.3, 10.0])
def test_skipped_images_delay_absent_by_at_most_one_renewal(absent_after_s):
    scene = StillScene()
    presence = PresenceFilter(absent_after_s=absent_after_s)
    still = cells(room())
    left_s = 5.0
    for number in range(1, round(30 * (left_s + absent_after_s + PERIOD_S))):
        stamp_ns = number * SECOND // 30
        score = 0.9 if number < 30 * left_s else 0.0
        if number != 30 * left_s and scene.can_skip(still, stamp_ns, number, PERIOD_S):
            presence.skip(stamp_ns)
        else:
            absent, _ = presence.update(score, stamp_ns)
            scene.on_result(still, stamp_ns, presence.kind_of(score))
    assert np.exp(absent) >= 0.9


def test_first_sighting_after_skipped_images_counts_as_one_image():
    filters = PresenceFilter(), PresenceFilter()
    stamps_ns = [number * SECOND // 30 for number in range(300)]
    for at, stamp_ns in enumerate(stamps_ns[:-1]):
        filters[0].update(0.0, stamp_ns)
        filters[1].skip(stamp_ns) if at > 285 else filters[1].update(0.0, stamp_ns)
    each, skipping = (one.update(0.9, stamps_ns[-1]) for one in filters)
    assert skipping == pytest.approx(each)


@pytest.mark.parametrize(
    ('policy', 'entry', 'rate_min'),
    [('', '', None), ('evidence_age_max: 0.5', '', 12.0), ('expires_after: 1', 'rate_min: 1', 1.0)],
)
def test_short_lifetime_of_evidence_raises_the_rate(tmp_path, policy, entry, rate_min):
    (tmp_path / 'm.onnx').write_text('model')
    (tmp_path / 'swarm.yaml').write_text(
        f'swarm: s\nrobots: 1\ninference: [{{subject: sign, model: m.onnx, {entry}}}]\n'
        f'subjects: {{sign: {{labels: [stop, go], {policy}}}}}\n'
    )
    _, node = compose(load_swarm(tmp_path / 'swarm.yaml'))
    assert node.parameters.get('rate_min') == rate_min
