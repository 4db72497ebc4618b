"""The topic of the user's own detector answers a subject, from swarm.yaml to the belief."""

import math
import subprocess
import sys

import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.inference.subjects.foreign_detections import ForeignDetections

LABELS = ('person', 'car')


class Topic:
    """A detector at 10 Hz."""

    def __init__(self, wanted, labels=()):
        self.source = ForeignDetections([wanted], labels)
        self.stamp_ns = 0

    def show(self, images, *boxes):
        """Return the probability of `present` after the last image; None without a belief."""
        for _ in range(images):
            self.stamp_ns += SECOND // 10
            belief = self.source.update(boxes, self.stamp_ns, 0.5, 1.3)
        return belief and math.exp(belief[1])


@pytest.mark.parametrize(
    ('wanted', 'labels', 'person', 'car'),
    [
        ('person', LABELS, '0', '1'),
        ('person', LABELS, 'person', 'car'),
        ('person', (), 'Person', 'car'),
        ('0', (), '0', '10'),
    ],
)
def test_class_id_is_a_number_or_a_name_in_any_hypothesis(wanted, labels, person, car):
    topic = Topic(wanted, labels)
    if not labels:
        topic.show(1, [(person, 0.9)])
    assert topic.show(20) < 0.1
    assert topic.show(20, [(car, 0.9), (person, 0.0)]) < 0.1
    assert 0.5 <= topic.show(1, [(car, 0.9)], [(car, 0.7), (person, 0.6)]) < 0.9
    assert topic.show(5, [(person, 0.6)]) > 0.9
    assert topic.show(5) > 0.1
    assert (topic.source.problem, topic.source.unconfirmed) == ('', '')


@pytest.mark.parametrize(
    ('wanted', 'labels', 'class_id', 'words'),
    [
        ('person', (), '0', 'is a number, but `detect` has names'),
        ('0', (), 'person', 'is a name, but `detect` has numbers'),
        ('persn', (), 'person', 'nearly a label'),
        ('person', LABELS, '15', 'not in `labels`'),
        ('person', (), '', 'no name or number'),
        ('1', (), '\x01', 'no name or number'),
    ],
)
def test_label_that_cannot_match_ends_absent_at_once(wanted, labels, class_id, words):
    topic = Topic(wanted, labels)
    if labels:
        assert topic.show(20) < 0.1
        assert topic.show(1, [(class_id, 0.9)]) == 0.5
    else:
        assert topic.show(20) is None
        assert topic.show(1, [(class_id, 0.9)]) is None
    assert topic.show(50) is None
    assert words in topic.source.problem
    # One detection proves the label.
    assert topic.show(5, [(wanted, 0.9)]) > 0.9
    assert topic.show(20, [(class_id, 0.9)]) < 0.1


@pytest.mark.parametrize('box', [[], [('0', 0.0)], [('0', 87.0)], [('0', math.nan)]])
def test_box_without_a_score_is_no_miss(box):
    topic = Topic('person', LABELS)
    topic.show(20)
    assert topic.show(1, box) == 0.5
    assert topic.show(20, box) is None
    assert 'no score' in topic.source.problem
    assert topic.show(5, box, [('0', 0.9)]) > 0.9
    assert topic.show(20) < 0.1


def test_label_that_was_never_detected_gives_no_absent_and_is_reported():
    topic = Topic('human')
    assert topic.show(50, [('person', 0.9)]) is None
    assert topic.source.unconfirmed == "no detection has had the class_id human, only 'person'"


def write(directory, nodes, subjects='s: {detect: person}', robots='3'):
    (directory / 'coco.txt').write_text('\n'.join(LABELS))
    file = directory / 'swarm.yaml'
    file.write_text(f'swarm: w\nrobots: {robots}\ndetections: [{nodes}]\nsubjects: {{{subjects}}}')
    return file


def test_cameras_of_one_robot_are_named_only_where_they_share_a_subject(tmp_path):
    (tmp_path / 'm.onnx').touch()
    robots = '[a, {name: b, inference: [{model: m.onnx}]}, {name: c, detections: []}]'
    swarm = load_swarm(write(tmp_path, '{topic: boxes, labels_file: coco.txt}', robots=robots))
    assert swarm.subjects['s']['quorum'] == '2'
    alone, topic = (spec.parameters for spec in compose(swarm, 'a'))
    assert 'cameras' not in alone and alone['observers'] == ['s=a', 's=b']
    assert (topic['detect'], topic['labels']) == (['s=person'], list(LABELS))
    both, *nodes = (spec.parameters for spec in compose(swarm, 'b'))
    assert both['cameras'] == ['s@inference_node', 's@detections_node']
    assert [node['detect'] for node in nodes] == [[f'{x}=person'] for x in both['cameras']]


@pytest.mark.parametrize(
    ('nodes', 'subjects', 'message'),
    [
        ('{topic: a, labels_file: coco.txt}', 's: {detect: persn}', "did you mean 'person'"),
        ('{topic: a}', 's: {labels: [x, y]}', 'answers no subject'),
        ('{topic: a, subject: s}', 's: {labels: [x, y]}', 'which has no `detect`'),
        ('{topic: a}, {topic: b, subject: t}', 's: {detect: car}', 'not under `subjects`'),
        ('{topic: a, subject: s/x@y}', 's: {detect: car}', 'cannot contain "@"'),
        ('{topic: a}, {topic: a}', 's: {detect: car}', 'would count twice'),
    ],
)
def test_check_names_the_mistake(nodes, subjects, message, tmp_path, capsys):
    assert main(['check', str(write(tmp_path, nodes, subjects))]) == 2
    assert message in capsys.readouterr().err


def test_check_fails_on_a_topic_that_several_robots_count(tmp_path, capsys):
    assert main(['check', str(write(tmp_path, '{topic: /boxes, labels: [person]}'))]) != 0
    assert 'from the same topic /boxes' in capsys.readouterr().err


def test_check_warns_that_it_cannot_confirm_a_label(tmp_path, capsys):
    assert main(['check', str(write(tmp_path, '{topic: a}, {topic: b, labels: [person]}'))]) == 0
    errors = capsys.readouterr().err
    assert 'detections on a: without `labels`' in errors and 'detections on b' not in errors


def test_node_needs_no_model_libraries():
    code = (
        'import sys; sys.modules.update(onnxruntime=None, cv2=None, PIL=None); '
        'import swarm_consensus.inference.node.without_model.detections_node'
    )
    subprocess.run([sys.executable, '-c', code], check=True)
