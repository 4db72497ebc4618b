"""YOLO, COCO and VOC data sets in their published layouts become present and absent things."""

import json
from pathlib import Path

import numpy as np
from PIL import Image
import pytest
from swarm_testing.presence import colour_detector, scene

from swarm_consensus.cli.main import main
from swarm_consensus.operations.calibration.data_sets.things import (
    presence_things,
    read_annotations,
)
from swarm_consensus.operations.calibration.examples import CalibrationError

NAMES = 'names: [car, Person, dog]\n'
CAR = '0 0.5 0.5 0.2 0.2\n'
PERSON = '1 0.5 0.5 0.2 0.2\n'
EXPECTED = {'empty': 0, 'car': 0, 'both': 1}


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, text=None):
    """Write a file; an image gets its name as content, so that it is no copy of another."""
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(name if text is None else text)


def read(data, truth=None, detect=('person',)):
    """Return the truth of each image by its stem, and the notes."""
    notes = []
    annotations = read_annotations(Path(data), truth and Path(truth), notes.append)
    things = presence_things(annotations, detect, notes.append)
    return {thing.files[0].stem: thing.truth for thing in things}, ' '.join(notes)


def yolo_split(images, labels, prefix=''):
    for stem in EXPECTED:
        write(f'{images}/{prefix}{stem}.jpg')
    write(f'{labels}/{prefix}car.txt', CAR)
    write(f'{labels}/{prefix}both.txt', f'{CAR}\n1.0 0.1 0.1 0.9 0.1 0.9 9e-1\r\n')


@pytest.mark.parametrize(
    'keys',
    [
        'val: images/val',
        'path: ../datasets/set\nval: [images/val]\ntest:\ndownload: exit(1)',
        'path: /content/set\nval: /content/set/images/val',
        'val: val.txt',
    ],
)
@pytest.mark.parametrize('data', ['set', 'set/data.yaml', 'set/images', 'set/images/val'])
def test_layout_of_ultralytics_is_read_without_its_training_split(keys, data):
    yolo_split('set/images/val', 'set/labels/val')
    yolo_split('set/images/train', 'set/labels/train', 'seen_')
    write('set/val.txt', ''.join(f'./images/val/{stem}.jpg\n' for stem in (*EXPECTED, 'lost')))
    write('set/data.yaml', f'train: images/train\n{keys}\n{NAMES}')
    truths, notes = read(data)
    assert truths == EXPECTED and '1 of them have no label file' in notes


def test_layout_of_roboflow_is_read_without_a_test_split_that_has_no_labels():
    yolo_split('set/valid/images', 'set/valid/labels')
    write('set/test/images/unlabelled.jpg')
    splits = 'train: ../train/images\nval: ../valid/images\ntest: ../test/images\n'
    write('set/data.yaml', f'{splits}nc: 3\n{NAMES}roboflow: {{version: 1}}')
    truths, notes = read('set')
    assert truths == EXPECTED and 'no image with a label file' in notes


def test_labels_beside_the_images_take_the_names_of_classes_txt():
    yolo_split('set', 'set')
    with pytest.raises(CalibrationError, match='no class names'):
        read('set')
    write('set/classes.txt', 'car\nperson\n')
    assert read('set')[0] == EXPECTED


def test_training_split_is_read_only_if_it_is_named():
    yolo_split('set/images/train', 'set/labels/train')
    write('set/data.yaml', f'train: images/train\nval: images/train\n{NAMES}')
    with pytest.raises(CalibrationError, match='for training too'):
        read('set')
    truths, notes = read('set/images/train', 'set/data.yaml')
    assert truths == EXPECTED and 'are a training split' in notes


@pytest.mark.parametrize(
    ('line', 'detect', 'message'),
    [
        ('3 0.5 0.5 0.2 0.2', ['person'], r'car\.txt:1: the class 3 has no name'),
        ('person 0.5 0.5 0.2 0.2', ['person'], r'car\.txt:1: expected `class x y'),
        (CAR, ['person', 'cat'], 'has no class "cat"'),
        (CAR, ['dog'], 'none of the images has a box of dog'),
    ],
)
def test_invalid_boxes_and_missing_classes_are_errors(line, detect, message):
    yolo_split('set/images/val', 'set/labels/val')
    write('set/labels/val/car.txt', line)
    write('set/data.yaml', f'val: images/val\n{NAMES}')
    with pytest.raises(CalibrationError, match=message):
        read('set', detect=detect)


def test_class_without_a_box_is_named():
    yolo_split('set/images/val', 'set/labels/val')
    write('set/data.yaml', f'val: images/val\n{NAMES}')
    assert 'No image has a box of dog' in read('set', detect=['person', 'dog'])[1]


def coco(images, path, /, **changes):
    """Write a data set whose only person is a crowd, with Roboflow's extra category 0."""
    stems = (*EXPECTED, 'lost')
    for stem in (*EXPECTED, 'unlisted'):
        write(f'{images}/{stem}.jpg')
    content = {
        'images': [{'id': id, 'file_name': f'{stem}.jpg'} for id, stem in enumerate(stems)],
        'categories': [{'id': id, 'name': x} for id, x in enumerate(('person', 'car', 'person'))],
        'annotations': [
            {'image_id': 1, 'category_id': 1, 'segmentation': [[1, 2, 3, 4, 5, 6]]},
            {'image_id': 2, 'category_id': 1},
            {'image_id': '2', 'category_id': 2, 'iscrowd': 1},
        ],
    }
    write(path, json.dumps(content | changes))


@pytest.mark.parametrize('data', ['set', 'set/val2017'])
def test_coco_file_labels_the_images_that_exist(data):
    coco('set/val2017', 'set/annotations/instances_val2017.json')
    truths, notes = read(data, 'set/annotations/instances_val2017.json')
    assert truths == EXPECTED and 'lost.jpg' in notes and 'unlisted.jpg' in notes
    with pytest.raises(CalibrationError, match='--truth set/annotations/instances_val2017'):
        read('set')


@pytest.mark.parametrize('data', ['set', 'set/valid', 'set/valid/_annotations.coco.json'])
def test_coco_files_of_roboflow_are_found(data):
    coco('set/valid', 'set/valid/_annotations.coco.json')
    write('set/train/_annotations.coco.json', 'not read')
    assert read(data)[0] == EXPECTED


@pytest.mark.parametrize(
    ('changes', 'message'),
    [
        ({'annotations': [{'image_id': 1, 'caption': 'a car'}]}, 'not a COCO file.*category_id'),
        ({'annotations': [{'image_id': 1, 'category_id': 9}]}, 'unknown `category_id` 9'),
        ({'images': [{'id': 1, 'file_name': 'car.jpg'}] * 2}, 'the same `id`'),
        ({'images': [{'id': 1, 'file_name': 'other.jpg'}]}, 'none of the images'),
    ],
)
def test_invalid_coco_file_is_explained(changes, message):
    coco('set', 'instances.json', **changes)
    with pytest.raises(CalibrationError, match=message):
        read('set', 'instances.json')


def voc(images, annotations, prefix=''):
    car = '<object><name>car</name><part><name>person</name></part></object>'
    person = '<object><name>person</name><difficult>1</difficult></object>'
    for stem, boxes in (('empty', ''), ('car', car), ('both', car + person)):
        write(f'{images}/{prefix}{stem}.jpg')
        text = f'<annotation><filename>{prefix}car.jpg</filename>{boxes}</annotation>'
        write(f'{annotations}/{prefix}{stem}.xml', text)


def test_voc_devkit_is_read_by_its_image_sets():
    root = 'VOCdevkit/VOC2012'
    voc(f'{root}/JPEGImages', f'{root}/Annotations')
    voc(f'{root}/JPEGImages', f'{root}/Annotations', 'seen_')
    write(f'{root}/SegmentationClass/both.png')
    write(f'{root}/ImageSets/Main/val.txt', '\n'.join(EXPECTED))
    write(f'{root}/ImageSets/Main/test.txt', 'unpublished')
    truths, notes = read('VOCdevkit')
    assert truths == EXPECTED and '1 of the present ones have only boxes that are marked' in notes


def test_voc_files_beside_the_images_leave_out_an_unlabelled_image():
    voc('set/valid', 'set/valid')
    voc('set/train', 'set/train', 'seen_')
    write('set/valid/unlabelled.jpg')
    write('set/valid/lost.xml', '<annotation/>')
    truths, notes = read('set')
    assert truths == EXPECTED and 'unlabelled.jpg' in notes and 'lost.xml' in notes


@pytest.mark.parametrize(
    ('text', 'message'),
    [
        ('<!DOCTYPE a [<!ENTITY b "c">]><annotation>&b;</annotation>', 'has a DOCTYPE'),
        ('<annotation><object>', 'not valid XML'),
        ('<?xml version="1.0" encoding="gbk"?><annotation/>', 'not valid XML'),
        ('<annotation><object/></annotation>', 'without a <name>'),
    ],
)
def test_invalid_xml_is_refused(text, message):
    voc('set/images', 'set/annotations')
    write('set/annotations/car.xml', text)
    with pytest.raises(CalibrationError, match=message):
        read('set')


def test_command_counts_the_mistakes_of_a_detector_on_a_data_set(capsys):
    colour_detector(Path('yolo.onnx'))
    subjects = 'subjects: {someone: {detect: person}}'
    write('swarm.yaml', f'swarm: w\nrobots: 1\ninference: [{{model: yolo.onnx}}]\n{subjects}')
    write('set/data.yaml', f'val: val\n{NAMES}')
    random = np.random.default_rng(1)
    for number in range(60):
        write(f'set/val/{number}.txt', PERSON if number % 2 else CAR)
        Image.fromarray(scene(random, 0.9 * (number % 2))).save(f'set/val/{number}.png')
    assert main(['calibrate', 'swarm.yaml', 'set/data.yaml']) == 0
    output = capsys.readouterr().out.replace('\n', ' ')
    assert '60 things' in output and 'Missed: 0 of' in output and 'False sightings: 0 of' in output
