"""
The YOLO format: a text file of boxes for each image, and a data.yaml or a list of class names.

The boxes of `images/val/1.jpg` are in `labels/val/1.txt`, or beside the image. An image without
that file has no object. The `download` script of a data.yaml is never run.
"""

from __future__ import annotations

from collections.abc import Sequence
import os
from pathlib import Path
import re

import yaml

from swarm_consensus.core.settings.yaml_tree import compose
from swarm_consensus.inference.label_files import FILE_BYTES_MAX, read_label_file
from swarm_consensus.inference.labels import UNUSED
from swarm_consensus.operations.calibration.data_sets.annotations import (
    AnnotatedImage,
    Annotations,
    without_training,
)
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.image_files import is_image, report_skipped, walk
from swarm_consensus.operations.calibration.limits import (
    ANNOTATION_BYTES_MAX,
    TABLE_BYTES_MAX,
    THINGS_MAX,
    read_lines,
    require_at_most,
)

YAML_SUFFIXES = ('.yaml', '.yml')
# The lists of names that labelImg and Label Studio, Darknet and CVAT, and Roboflow write.
_NAME_LISTS = ('classes.txt', 'obj.names', '_darknet.labels')
_NAMES_KEY = re.compile(rb"""^["']?names["']? *:""", re.MULTILINE)
_HELD_OUT_SPLITS = ('val', 'valid', 'validation', 'test')
# A class, and the numbers of a box, a polygon or a pose.
_BOX = re.compile(r'([0-9]{1,9})(?:\.0*)?(?:\s+[-+.0-9eE]+){4,}+')


def names_file_in(directory: Path) -> Path | None:
    """Return a directory's file of class names; raise CalibrationError if it has several."""
    described = [file for file in sorted(directory.iterdir()) if _is_data_yaml(file)]
    if directory / 'data.yaml' in described:
        return directory / 'data.yaml'
    if len(described) > 1:
        raise CalibrationError(f'{described[0]} and {described[1]} describe data sets; give one')
    lists = (directory / name for name in _NAME_LISTS if (directory / name).is_file())
    return described[0] if described else next(lists, None)


def _is_data_yaml(file: Path) -> bool:
    if file.suffix.lower() not in YAML_SUFFIXES or file.name.startswith('.') or not file.is_file():
        return False
    with file.open('rb') as stream:
        return bool(_NAMES_KEY.search(stream.read(FILE_BYTES_MAX)))


def has_label_files(images: Sequence[Path]) -> bool:
    """Return whether any of the images has a file of boxes."""
    return any(map(_label_file, images))


def read_directory(directory: Path, names_file: Path, note: Note) -> Annotations:
    """Read the images below a directory, except those of a training split."""
    names = _names(names_file)
    note(f'The class names are those of {names_file}.')
    images = without_training(list(filter(is_image, walk(directory))), directory, note)
    splits: dict[Path, list[Path]] = {}
    for image in images:
        parents = image.relative_to(directory).parents
        split = next((each for each in parents if each.name.startswith(_HELD_OUT_SPLITS)), '')
        splits.setdefault(directory / split, []).append(image)
    return _annotations(directory, splits, names, note)


def read_data_yaml(path: Path, note: Note) -> Annotations:
    """Read the validation and test splits of a data.yaml."""
    names = _names(path)
    keys = _path_keys(path)
    roots = [base / root for root in keys.get('path', ()) for base in _bases(path.parent)]
    roots.append(path.parent)
    entries = [entry for split in _HELD_OUT_SPLITS for entry in keys.get(split, ())]
    if not entries:
        raise CalibrationError(
            f'{path} has no `val` or `test` split. Give a directory of images that the model was '
            f'not trained on, with `--truth {path}`'
        )
    located = {entry: _located(entry, roots) for entry in entries}
    if missing := [entry for entry, found in located.items() if found is None]:
        note(f'Skipped, as {path} names them, but they do not exist: {", ".join(missing)}')
    sources = list(dict.fromkeys(filter(None, located.values())))
    training = {_located(entry, roots) for entry in keys.get('train', ())}
    if shared := [source for source in sources if source in training]:
        raise CalibrationError(
            f'{path} has {shared[0]} for training too, and a model looks too good on its '
            f'training images. If it was trained on others, give their directory with '
            f'`--truth {path}`'
        )
    splits = {source: _split_images(source, roots, note) for source in sources}
    return _annotations(path, splits, names, note)


def _bases(directory: Path) -> tuple[Path, ...]:
    """Return the directories to which the `path` of a data.yaml may be relative."""
    return directory, directory / 'datasets', Path()


def _names(path: Path) -> list[str]:
    try:
        return read_label_file(path)
    except ValueError as error:
        raise CalibrationError(str(error)) from None


def _path_keys(path: Path) -> dict[str, list[str]]:
    """Return the paths under each key of a data.yaml, which `_names` has found valid."""
    root = compose(''.join(read_lines(path, FILE_BYTES_MAX)))
    keys = {}
    for key, node in root.value if isinstance(root, yaml.MappingNode) else ():
        items = node.value if isinstance(node, yaml.SequenceNode) else [node]
        scalars = [item for item in items if isinstance(item, yaml.ScalarNode)]
        keys[key.value] = [x.value for x in scalars if x.value and not x.tag.endswith(':null')]
    return keys


def _located(entry: str, roots: Sequence[Path]) -> Path | None:
    """Return an entry's file or directory. The last root is that of the data.yaml."""
    written = Path(entry.replace('\\', '/'))
    candidates = [root / written for root in roots]
    # Roboflow writes `../valid/images` for `valid/images`, and others the path on their machine.
    parts = written.parts
    candidates += [roots[-1].joinpath(*parts[start:]) for start in range(1, len(parts) - 1)]
    found = next(filter(os.path.exists, candidates), None)
    return found and Path(os.path.abspath(found))


def _split_images(source: Path, roots: Sequence[Path], note: Note) -> list[Path]:
    """Return the images in a directory, or those that a text file lists."""
    if source.is_dir():
        return list(filter(is_image, walk(source)))
    entries = list(filter(None, map(str.strip, read_lines(source, TABLE_BYTES_MAX))))
    require_at_most(source, len(entries), THINGS_MAX, 'images')
    images = []
    missing = []
    for entry in entries:
        image = _located(entry, [source.parent, *roots])
        if image and is_image(image):
            images.append(image)
        else:
            missing.append(Path(entry))
    report_skipped(missing, f'{source.name} lists them, but there are no such images', note)
    return images


def _annotations(
    source: Path, splits: dict[Path, list[Path]], names: Sequence[str], note: Note
) -> Annotations:
    require_at_most(source, sum(map(len, splits.values())), THINGS_MAX, 'images')
    annotated = []
    for split, images in splits.items():
        files = [_label_file(image) for image in images]
        if not any(files):
            # Test splits are often published without their labels.
            note(f'Skipped, as it has no image with a label file: {split}')
            continue
        note(f'Reading {len(images)} images of {split}.')
        if empty := files.count(None):
            note(f'{empty} of them have no label file, which means that they show no object.')
        for image, file in zip(images, files, strict=True):
            annotated.append(AnnotatedImage(image, _classes(file, names) if file else frozenset()))
    return Annotations('YOLO', frozenset(names) - {UNUSED}, tuple(annotated))


def _label_file(image: Path) -> Path | None:
    beside = Path(os.path.abspath(image)).with_suffix('.txt')
    candidates = [beside]
    if images := next((each for each in beside.parents if each.name == 'images'), None):
        candidates.insert(0, images.with_name('labels') / beside.relative_to(images))
    return next((file for file in candidates if file.is_file()), None)


def _classes(file: Path, names: Sequence[str]) -> frozenset[str]:
    classes = set()
    for number, line in enumerate(map(str.strip, read_lines(file, ANNOTATION_BYTES_MAX)), 1):
        if not line:
            continue
        box = _BOX.fullmatch(line)
        if box is None:
            raise CalibrationError(f'{file}:{number}: expected `class x y width height` in numbers')
        index = int(box[1])
        if index >= len(names) or names[index] == UNUSED:
            raise CalibrationError(
                f'{file}:{number}: the class {index} has no name; the names are for the classes 0 '
                f'to {len(names) - 1}'
            )
        classes.add(names[index])
    return frozenset(classes)
