"""
The COCO format: one JSON file with the images, the categories and the boxes.

A region with `iscrowd` counts like any box, since it shows objects of its class.
"""

from __future__ import annotations

import codecs
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

import msgspec

from swarm_consensus.operations.calibration.data_sets.annotations import AnnotatedImage, Annotations
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.image_files import (
    is_image,
    named_image,
    report_skipped,
    walk,
)
from swarm_consensus.operations.calibration.label_names import loose
from swarm_consensus.operations.calibration.limits import (
    COCO_BYTES_MAX,
    THINGS_MAX,
    read_bytes,
    require_at_most,
)

# Roboflow puts this file beside the images of each split.
ROBOFLOW_FILE = '_annotations.coco.json'


# The decoder skips all other fields, so the polygons take no memory.
class _Image(msgspec.Struct, gc=False):
    id: int | str
    file_name: str


class _Box(msgspec.Struct, gc=False):
    image_id: int | str
    category_id: int | str


class _Category(msgspec.Struct, gc=False):
    id: int | str
    name: str


class _Instances(msgspec.Struct):
    images: list[_Image]
    annotations: list[_Box]
    categories: list[_Category]


def read_coco(sources: Sequence[tuple[Path, Path]], note: Note) -> Annotations:
    """Read some JSON files, each with the directory below which its images are."""
    classes: set[str] = set()
    images: list[AnnotatedImage] = []
    for path, directory in sources:
        instances = _instances(path)
        note(f'Reading the {len(instances.images)} images of {path}.')
        classes.update(category.name for category in instances.categories)
        images += _annotated(path, instances, directory, note)
    return Annotations('COCO', frozenset(classes), tuple(images))


def _instances(path: Path) -> _Instances:
    # Not decoded as text, which would take up to five times the memory.
    data = read_bytes(path, COCO_BYTES_MAX).removeprefix(codecs.BOM_UTF8)
    try:
        instances = msgspec.json.decode(data, type=_Instances)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise CalibrationError(
            f'{path} is not a COCO file with `images`, `annotations` and `categories`: {error}'
        ) from None
    for kind, items in (('images', instances.images), ('categories', instances.categories)):
        require_at_most(path, len(items), THINGS_MAX, kind)
        if len({str(item.id) for item in items}) < len(items):
            raise CalibrationError(f'{path}: two of its `{kind}` have the same `id`')
    return instances


def _classes_by_image(path: Path, instances: _Instances, note: Note) -> dict[str, set[str]]:
    # Converters write an id as a number in one place, and as a string in another.
    names = {str(category.id): category.name for category in instances.categories}
    classes: dict[str, set[str]] = {str(image.id): set() for image in instances.images}
    orphans = 0
    for box in instances.annotations:
        name = names.get(str(box.category_id))
        if name is None:
            raise CalibrationError(
                f'{path}: a box has the unknown `category_id` {box.category_id!r:.40}'
            )
        if (of_image := classes.get(str(box.image_id))) is None:
            orphans += 1
        else:
            of_image.add(name)
    if orphans:
        note(f'Skipped {orphans} boxes, as {path.name} does not list their images.')
    return classes


def _annotated(
    path: Path, instances: _Instances, directory: Path, note: Note
) -> list[AnnotatedImage]:
    classes = _classes_by_image(path, instances, note)
    files = list(filter(is_image, walk(directory)))
    by_name = defaultdict(list)
    for file in files:
        by_name[loose(file.name)].append(file)
    found: dict[Path, set[str]] = defaultdict(set)
    missing = []
    for image in instances.images:
        named = Path(image.file_name.replace('\\', '/'))
        candidates = by_name.get(loose(named.name), [])
        if file_of_image := named_image(str(path), named, candidates, directory):
            found[file_of_image] |= classes[str(image.id)]
        else:
            missing.append(named)
    if not found:
        raise CalibrationError(
            f'{directory} has none of the images of {path}; give their directory, with '
            f'`--truth {path}`'
        )
    report_skipped(missing, f'{directory} has no such images', note)
    unlisted = [file for file in files if file not in found]
    report_skipped(unlisted, f'{path.name} does not list them', note)
    return [AnnotatedImage(file, frozenset(names)) for file, names in found.items()]
