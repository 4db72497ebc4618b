"""`swarm calibrate` on a video or a recording: the table of times, the fit, and the report."""

from pathlib import Path
import re

import numpy as np
import pytest
from rclpy.serialization import serialize_message
from swarm_testing.presence import colour_detector, scene
from vision_msgs.msg import Detection2D, Detection2DArray, ObjectHypothesisWithPose

from swarm_consensus.cli._feed.messages import image_message
from swarm_consensus.cli._feed.source import IMAGE
from swarm_consensus.cli._feed.video import VideoWriter
from swarm_consensus.cli._support.recorded_beliefs import DETECTIONS_TYPE
from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.operations.calibration.label_names import LabelMatcher
from swarm_consensus.operations.calibration.presence import VISITS_TO_SHORTEN, fit_to_video
from swarm_consensus.operations.calibration.subscriber import (
    ABSENT,
    NEITHER,
    PRESENT,
    CameraScores,
    TimeFigures,
    time_figures,
)
from swarm_consensus.operations.calibration.target import target_of
from swarm_consensus.operations.calibration.visits import (
    STEP_S,
    LabelledPeriod,
    read_periods,
    true_visits,
)
from swarm_consensus.views.live.bag import Bag

FILE = Path('swarm.yaml')
TABLE = Path('times.csv')
SWARM = (
    'swarm: w\nrobots: 2\ninference:\n  - model: yolo.onnx  # mine\n'
    'subjects:\n  person: {detect: person}\n'
)
RATE_HZ = 4


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    colour_detector(Path('yolo.onnx'))
    FILE.write_text(SWARM)


def scores_of(*parts):
    """Return the scores of parts that are (seconds, score)."""
    return np.concatenate([np.full(round(seconds * RATE_HZ), score) for seconds, score in parts])


def images_of(scores):
    random = np.random.default_rng(0)
    return [(n * SECOND // RATE_HZ, scene(random, score)) for n, score in enumerate(scores)]


def film(*parts):
    writer = VideoWriter(Path('cell.mp4'))
    for time_ns, image in images_of(scores_of(*parts)):
        writer.write(image, time_ns)
    writer.close()


def calibrate(capsys, arguments, code=0):
    assert main(['calibrate', str(FILE), *arguments.split()]) == code
    captured = capsys.readouterr()
    return ' '.join((captured.err if code else captured.out).split())


def row(output, title):
    """Return the share of wrong time, and the number and the longest of the false all-clears."""
    found = re.search(rf'{title} \S+ \S+ s \S+ (\S+)% \S+ (\d+) (\S+)', output)
    return float(found[1]), int(found[2]), float(found[3].replace('-', '0'))


def fit(visit, *, empty=0.0, visits=2, gap_s=20):
    """Fit the keys to equal visits, with a gap before each."""
    length_s = sum(seconds for seconds, _ in visit)
    cycle_s = gap_s + length_s
    scores = scores_of(*[(gap_s, empty), *visit] * visits)
    camera = CameraScores('robot_1', np.arange(len(scores)) / RATE_HZ, scores)
    periods = [
        LabelledPeriod('', gap_s + n * cycle_s, (n + 1) * cycle_s, PRESENT) for n in range(visits)
    ]
    (entry,) = target_of(load_swarm(FILE), None).classifiers
    return fit_to_video(entry, camera, true_visits(periods, visits * cycle_s), 0.9, print)


def visits_of(text, duration_s=4000):
    TABLE.write_text(text)
    periods = read_periods(TABLE, LabelMatcher(PRESENCE_LABELS, 'refuse', print), print)
    return periods, true_visits(periods, duration_s)


def test_figures_count_only_scored_time_and_each_false_all_clear():
    truth = np.array([NEITHER, *[PRESENT] * 6, ABSENT, ABSENT])
    answers = np.array([ABSENT, ABSENT, NEITHER, ABSENT, ABSENT, PRESENT, PRESENT, PRESENT, ABSENT])
    assert time_figures(answers, truth, 0.5) == TimeFigures(
        3 / 8, 4 / 8, 1 / 8, 3 / 6, (0.5, 1.0), 2
    )


def test_times_are_read_as_people_type_them():
    periods, _ = visits_of('From;To\n7;9,5 s\n0:12;1:05.5\n61:00;1:01:30\n')
    assert [(x.start_s, x.end_s) for x in periods] == [(7, 9.5), (12, 65.5), (3660, 3690)]


def test_rows_without_empty_time_between_them_are_one_visit():
    rows = '5,9,present\n8,12,present\n10,11,unknown\n12.5,14,present\n20,20.2,present\n'
    _, visits = visits_of(f'start,end,label\n{rows}', duration_s=30)
    assert visits.count == 2
    moments = [round(time_s / STEP_S) for time_s in (2, 4.8, 5.2, 7, 10.5, 20.1)]
    assert visits.truth[moments].tolist() == [ABSENT, NEITHER, NEITHER, PRESENT, NEITHER, PRESENT]


def test_table_that_lists_empty_times_leaves_the_rest_unscored():
    _, visits = visits_of('start,end,label\n0,4,absent\n10,14,present\n')
    assert (visits.time_s(ABSENT), visits.time_s(PRESENT)) == pytest.approx((3, 3))


def test_good_detector_keeps_its_keys():
    assert fit([(10, 0.88)]) == {'sighting_score': 0.5, 'absent_after': 1.3}


def test_absent_after_outlasts_the_longest_miss_with_a_margin():
    assert 1.4 * 3 <= fit([(4, 0.9), (3, 0.0), (4, 0.9)])['absent_after'] < 10


def test_sighting_score_follows_a_timid_detector_and_a_cluttered_scene():
    assert 0.1 < fit([(10, 0.3)], empty=0.02)['sighting_score'] <= 0.3
    assert fit([(10, 0.95)], empty=0.25)['sighting_score'] > 0.65


def test_short_false_all_clear_in_a_long_visit_is_not_traded_for_less_waiting():
    assert fit([(40, 0.9), (2, 0.0), (40, 0.9)], visits=1)['absent_after'] > 2


def test_clutter_does_not_buy_absent_with_a_false_all_clear():
    keys = fit([(10, 0.95), (3, 0.25), (10, 0.95)], empty=0.25, visits=1)
    assert keys['sighting_score'] < 0.65 or keys['absent_after'] > 3


def test_only_many_visits_shorten_absent_after():
    FILE.write_text(SWARM.replace('# mine', '\n    absent_after: 10'))
    visit = [(1, 0.9), (1, 0.0), (1, 0.9)]
    assert fit(visit, visits=VISITS_TO_SHORTEN - 1, gap_s=4)['absent_after'] == 10
    assert 1.4 <= fit(visit, visits=VISITS_TO_SHORTEN, gap_s=4)['absent_after'] < 5


def test_fit_to_a_video_removes_its_false_all_clear_and_states_its_limits(capsys):
    film((8, 0.0), (3, 0.9), (3, 0.0), (2, 0.9), (12, 0.0))
    TABLE.write_text('start,end\n0:08,0:16\n')
    output = calibrate(capsys, 'cell.mp4 --truth times.csv --write')
    wrong, count, longest_s = row(output, 'in the file')
    assert wrong > 5 and count == 1 and longest_s == pytest.approx(3 - 1.3, abs=0.4)
    assert row(output, 'fitted')[1:] == (0, 0)
    assert 'longest false all-clear is from 0:12' in output
    assert '0 of 1 visit. Up to 95% of such visits' in output
    assert 'from the video that the keys were fitted to' in output and 'swarm tune' in output
    assert load_swarm(FILE).robots[1].inference[0].parameters['absent_after'] > 3
    assert '# mine' in FILE.read_text()
    assert Path('calibration.png').read_bytes().startswith(b'\x89PNG')


def test_other_cameras_and_topics_of_detections_count_as_seeing_nothing(capsys):
    robots = 'robots: [a, {name: b, inference: []}]\ndetections: [{topic: boxes}]'
    FILE.write_text(SWARM.replace('robots: 2', robots))
    film((4, 0.0), (2, 0.9), (3, 0.0), (2, 0.9), (4, 0.0))
    TABLE.write_text('start,end\n0:04,0:11\n')
    _, false_all_clears, _ = row(calibrate(capsys, 'cell.mp4 --truth times.csv'), 'in the file')
    assert false_all_clears == 1


def test_recording_needs_its_camera_named_and_dark_images_give_no_all_clear(capsys):
    bag = Bag(Path('run.mcap'))
    for time_ns, image in images_of(scores_of((4, 0.0), (6, 0.9))):
        shown = image * (time_ns < 6 * SECOND)
        for topic in ('/front', '/back'):
            bag.write(topic, IMAGE, serialize_message(image_message(shown)), 100 * SECOND + time_ns)
    bag.close()
    TABLE.write_text('start,end\n4,10\n')
    assert '--topic: /back, /front' in calibrate(capsys, 'run.mcap --truth times.csv', code=2)
    output = calibrate(capsys, 'run.mcap --truth times.csv --topic front')
    assert '16 of 40 images give no evidence' in output
    assert row(output, 'in the file') == (0, 0, 0)
    assert FILE.read_text() == SWARM


def test_each_camera_of_a_robot_is_fitted_while_the_others_see_nothing(capsys):
    entries = (
        '[{model: yolo.onnx, name: front, topic: a}, {model: yolo.onnx, name: rear, topic: b}]'
    )
    FILE.write_text(SWARM.replace('\n  - model: yolo.onnx', f' {entries}'))
    film((4, 0.0), (4, 0.9))
    TABLE.write_text('start,end\n4,8\n')
    output = calibrate(capsys, 'cell.mp4 --truth times.csv --write')
    shares = [float(share) for share in re.findall(r'in the file 0.5 1.3 s (\S+)%', output)]
    assert len(shares) == 2 and min(shares) > 80
    assert FILE.read_text().count('absent_after') == 2


def test_own_detector_is_fitted_to_a_recording_of_its_topic(capsys):
    bag = Bag(Path('run.mcap'))
    for number, score in enumerate(scores_of((6, 0.0), (6, 0.3), (6, 0.0))):
        result = ObjectHypothesisWithPose()
        result.hypothesis.class_id = '0'
        result.hypothesis.score = float(score)
        message = Detection2DArray(detections=[Detection2D(results=[result])] if score else [])
        bag.write('/boxes', DETECTIONS_TYPE, serialize_message(message), number * SECOND // RATE_HZ)
    bag.close()
    TABLE.write_text('start,end\n6,12\n')
    FILE.write_text(
        SWARM.replace('inference', 'detections').replace('model: yolo.onnx', 'topic: b')
    )
    assert 'is a number, but' in calibrate(capsys, 'run.mcap --truth times.csv', code=2)
    FILE.write_text(FILE.read_text().replace('# mine', '\n    labels: [person, car]'))
    assert 'detections: # add' in calibrate(capsys, 'run.mcap --truth times.csv --write')
    assert load_swarm(FILE).robots[0].detections[0].parameters['sighting_score'] <= 0.3
    Path('cell.mp4').touch()
    assert 'a recording of its topic' in calibrate(capsys, 'cell.mp4 --truth times.csv', code=2)


@pytest.mark.parametrize(
    ('table', 'options', 'message'),
    [
        ('1,2', '', 'header has the columns `start,end`'),
        ('start,end', '', 'no period in which the object is present'),
        ('start,end\n1,0:75', '', 'times.csv:2: "0:75" in column 2 is not a time'),
        ('start,end\n-1,2', '', '"-1" in column 1 is not a time'),
        ('start,end\n2,', '', 'column 2 is empty'),
        ('start,end\n2,1', '', 'the end must be after the start'),
        ('start,end\n0:02:00,0:03:00', '', 'ends at 3:00.0, but the images at 0:0'),
        ('start,end\n0,4', '', 'no time without the object'),
        ('start,end,label\n1,2,presnt', '', 'no label "presnt"'),
        ('start,end,label\n1,3,present\n2,4,absent', '', 'overlap, and contradict'),
        ('start,end\n2,3', '--right 90%', '--right is not for a video'),
        ('start,end\n2,3', '--topic front', '--topic is for a recording'),
    ],
)
def test_invalid_table_or_option_is_explained(table, options, message, capsys):
    film((4, 0.0))
    TABLE.write_text(table)
    assert message in calibrate(capsys, f'cell.mp4 --truth times.csv {options}', code=2)


def test_video_needs_a_table_a_detector_and_images(capsys):
    Path('cell.mp4').write_text('no video')
    TABLE.write_text('start,end\n2,3')
    assert 'needs --truth' in calibrate(capsys, 'cell.mp4', code=2)
    assert 'cannot be read as a video' in calibrate(capsys, 'cell.mp4 --truth times.csv', code=2)
    FILE.write_text('swarm: w\nrobots: 2\nsubjects: {door: {labels: [open, shut]}}')
    assert 'a subject with `detect`' in calibrate(capsys, 'cell.mp4 --truth times.csv', code=2)
