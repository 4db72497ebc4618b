"""Recognizes a data set, and labels its images: present with a box of a class in `detect`."""

from __future__ import annotations

from collections.abc import Collection
import os
from pathlib import Path

from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.inference.labels import abridged
from swarm_consensus.operations.calibration.data_sets import coco, voc, yolo
from swarm_consensus.operations.calibration.data_sets.annotations import (
    Annotations,
    is_training,
    without_training,
)
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.image_files import (
    PhotographedThing,
    is_image,
    walk,
    without_copies,
)
from swarm_consensus.operations.calibration.label_names import loose

_SUFFIXES = (*yolo.YAML_SUFFIXES, '.json')
# The data.yaml of `images/val` and of `valid/images` is two levels up.
_LEVELS_UP = 2


def describes_data_set(path: Path | None) -> bool:
    """Return whether a path is a data.yaml or a COCO file, by its name."""
    return path is not None and path.suffix.lower() in _SUFFIXES and not path.is_dir()


def read_annotations(data: Path, truth: Path | None, note: Note) -> Annotations | None:
    """
    Return the data set that the arguments name; None for sorted images, or a table of labels.

    :raises CalibrationError: the data set is invalid.
    """
    if describes_data_set(data):
        if truth:
            raise CalibrationError(f'{data} has its own labels; leave out --truth')
        if data.suffix.lower() == '.json':
            return coco.read_coco([(data, data.parent)], note)
        return yolo.read_data_yaml(data, note)
    if truth is None:
        return _in_directory(data, note)
    if not describes_data_set(truth):
        return None
    if truth.suffix.lower() == '.json':
        return coco.read_coco([(truth, data)], note)
    return yolo.read_directory(data, truth, note)


def _in_directory(directory: Path, note: Note) -> Annotations | None:
    if any(loose(each.name) in PRESENCE_LABELS for each in directory.iterdir()):
        return None
    names_file = yolo.names_file_in(directory)
    if names_file and names_file.suffix.lower() in yolo.YAML_SUFFIXES:
        return yolo.read_data_yaml(names_file, note)
    files = list(walk(directory))
    if splits := [file for file in files if file.name == coco.ROBOFLOW_FILE]:
        held_out = without_training(splits, directory, note)
        return coco.read_coco([(file, file.parent) for file in held_out], note)
    has_xml = any(file.suffix.lower() == '.xml' for file in files)
    if yolo.has_label_files(list(filter(is_image, files))):
        if names_file := names_file or _names_near(directory, files):
            return yolo.read_directory(directory, names_file, note)
        if not has_xml:
            raise CalibrationError(
                f'{directory} has label files of YOLO, but no class names; give `--truth data.yaml`'
            )
    if has_xml:
        return voc.read_voc(directory, files, note)
    if described := [file for file in files if file.suffix.lower() == '.json']:
        described.sort(key=lambda file: 'instances_val' not in file.name)
        raise CalibrationError(
            f'{directory} has no directories `present` and `absent`. If it is a COCO data set, '
            f'name its annotations, such as `--truth {described[0]}`'
        )
    return None


def _names_near(directory: Path, files: list[Path]) -> Path | None:
    """Return the class names of YOLO from above a directory, or from beside its files."""
    above = Path(os.path.abspath(directory)).parents[:_LEVELS_UP]
    places = (*above, *sorted({file.parent for file in files}))
    return next(filter(None, map(yolo.names_file_in, places)), None)


def presence_things(
    annotations: Annotations, detect: Collection[str], note: Note
) -> list[PhotographedThing]:
    """
    Return each image as a thing.

    :raises CalibrationError: there is no image, or the data set lacks a class of `detect`.
    """
    images = annotations.images
    if not images:
        raise CalibrationError(
            f'the {annotations.format} data set has no labelled images outside a training split; '
            'give the directory of images that the model was not trained on'
        )
    wanted = _wanted_classes(annotations, detect, note)
    present = [image for image in images if image.classes & wanted]
    note(
        f'{len(present)} of the {len(images)} images of the {annotations.format} data set have a '
        f'box of {abridged(sorted(wanted))}. They are present, and the others absent.'
    )
    if any(map(is_training, images[0].file.parents[:_LEVELS_UP])):
        note('These images are a training split. If the model has seen them, no figure holds.')
    if difficult := sum(image.classes & wanted <= image.difficult for image in present):
        note(f'{difficult} of the present ones have only boxes that are marked as difficult.')
    things = [
        PhotographedThing((image.file,), truth=int(bool(image.classes & wanted)))
        for image in images
    ]
    return without_copies(things, note)


def _wanted_classes(annotations: Annotations, detect: Collection[str], note: Note) -> set[str]:
    """Return the data set's names for the classes of `detect`."""
    classes = sorted(annotations.classes)
    for name in detect:
        if loose(name) not in map(loose, classes):
            raise CalibrationError(
                f'the {annotations.format} data set has no class "{name}", so it does not show '
                f'which images have one{did_you_mean(name, classes)}\n'
                f'Its classes are {abridged(classes) or "none"}.'
            )
    boxed = set(map(loose, set().union(*(image.classes for image in annotations.images))))
    unseen = [name for name in detect if loose(name) not in boxed]
    if len(unseen) == len(detect):
        raise CalibrationError(f'none of the images has a box of {abridged(unseen)}')
    if unseen:
        note(f'No image has a box of {abridged(unseen)}, so no figure or guarantee holds for it.')
    asked = set(map(loose, detect))
    return {name for name in classes if loose(name) in asked}
