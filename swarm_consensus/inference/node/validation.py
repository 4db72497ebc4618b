"""
Validates the parameters of inference_node, for the node and for `swarm check`. Needs no ROS.

A rule that keeps the node from starting belongs here. Errors are ValueError, with what to change.
"""

from __future__ import annotations

from collections.abc import Mapping
import math
from pathlib import Path
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.decide.values.zones import zone_grid
from swarm_consensus.inference.errors import ModelError, with_model
from swarm_consensus.inference.fields.paths import field_path
from swarm_consensus.inference.image_topics import camera_info_topic, places_topic
from swarm_consensus.inference.label_files import looks_like_file, read_label_file
from swarm_consensus.inference.spec import Spec, spec_from
from swarm_consensus.inference.subjects.questions import answered_subjects, grouped
from swarm_consensus.inference.zones.yaml_keys import parse_polygons

# Every robot refuses a longer label or subject.
TEXT_CHARACTERS_MAX = 256


def validate_inference(values: Mapping[str, Any]) -> Spec:
    """Return how the model is to be loaded."""
    labels = _labels_from(values)
    detects = values['task'] == 'detection'
    if values['task'] != 'classification' and values['held_out']:
        raise ValueError(
            f'held_out is for classifiers: leave it out where task is {values["task"]}'
        )
    if values['task'] == 'regression' and values['temperature'] != 1.0:
        raise ValueError('temperature has no effect on a regression: remove it')
    if values['detect'] and values['subject_from'] != 'fixed':
        raise ValueError('subject_from is not for a subject with `detect`: leave it out')
    if not detects and not values['subject']:
        raise ValueError(
            'subject is empty: set it to what the beliefs are about, or task to detection'
        )
    for text in (*answered_subjects(values), *labels):
        if len(text) > TEXT_CHARACTERS_MAX:
            raise ValueError(
                f'{text[:40]!r}... has {len(text)} characters; the subject and each of the '
                f'labels may have {TEXT_CHARACTERS_MAX}'
            )
    try:
        spec = spec_from({**values, 'labels': labels})
    except ModelError as error:
        raise ValueError(with_model(error, str(values['model']))) from None
    validate_topic('topic', values['topic'])
    _check_window(values)
    _check_zones(values)
    if values['places'] != 'none':
        if not detects:
            raise ValueError('places is for detectors: leave it out, or set task to detection')
        heights_from(values)
        validate_topic('places_topic', places_topic(values))
        validate_topic('places_camera_info', camera_info_topic(values))
    return spec


def _check_window(values: Mapping[str, Any]) -> None:
    if bool(values['window']) != bool(values['fields']):
        given, lacking = ('window', 'fields') if values['window'] else ('fields', 'window')
        raise ValueError(f'{given} needs {lacking}, for a model on the last samples of a topic')
    for text in values['fields']:
        field_path(text)
    if values['window'] and (values['input'] != 'tensor' or not values['topic']):
        raise ValueError("window needs the sensor's topic, and `input: tensor`")


def _check_zones(values: Mapping[str, Any]) -> None:
    on_the_map = parse_polygons(values['zones'], 'zones')
    in_the_image = parse_polygons(values['image_zones'], 'image_zones')
    if unknown := {*on_the_map, *in_the_image} - grouped(values['detect']).keys():
        raise ValueError(f'{min(unknown)!r} has a zone, but is not in detect')
    for subject, corners in on_the_map.items():
        try:
            zone_grid(corners)
        except ValueError as error:
            raise ValueError(f'zones: the polygon of {subject!r} {error}') from None
    if on_the_map:
        heights_from(values)
        validate_topic('places_camera_info', camera_info_topic(values))
    left, top, right, bottom = values['crop'] or (0.0, 0.0, 1.0, 1.0)
    for subject, corners in in_the_image.items():
        is_seen = all(left <= x <= right for x in corners[::2])
        is_seen &= all(top <= y <= bottom for y in corners[1::2])
        if not is_seen or values['fit'] == 'crop':
            raise ValueError(
                f'the model would not see all of the image_zone of {subject!r}: change `crop` or '
                '`fit`'
            )


def _labels_from(values: Mapping[str, Any]) -> list[str]:
    file = values['labels_file']
    if not file:
        labels = list(values['labels'])
        if len(labels) == 1 and looks_like_file(labels[0]):
            raise ValueError(f'labels has {labels[0]!r}, which names a file: use labels_file')
        return labels
    if values['labels']:
        raise ValueError('labels and labels_file are both set: leave one of them out')
    try:
        return read_label_file(Path(file))
    except ValueError as error:
        raise ValueError(f'labels_file is {file!r}, but {error}') from None


def heights_from(values: Mapping[str, Any]) -> dict[str, float]:
    """Return the heights of objects in metres, by label."""
    heights = {}
    for entry in values['places_heights']:
        label, _, text = entry.rpartition('=')
        try:
            heights[label] = float(text)
        except ValueError:
            heights[label] = math.nan
        if not label or not 0.0 < heights[label] < math.inf:
            raise ValueError(f'places_heights has {entry!r}: write <label>=<m>, as in person=1.7')
    if values['places'] == 'size' and not heights:
        raise ValueError(
            'places is size, but places_heights is empty: give the height of a label, as in '
            'person=1.7'
        )
    return heights
