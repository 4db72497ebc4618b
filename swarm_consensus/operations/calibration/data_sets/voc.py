"""
The Pascal VOC format: an XML file for each image, beside it or in a directory of their own.

An image without that file is not labelled, and so is not known to be empty.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from xml.etree.ElementTree import Element, TreeBuilder
from xml.parsers import expat

from swarm_consensus.operations.calibration.data_sets.annotations import (
    AnnotatedImage,
    Annotations,
    without_training,
)
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.image_files import is_image, report_skipped
from swarm_consensus.operations.calibration.limits import (
    ANNOTATION_BYTES_MAX,
    TABLE_BYTES_MAX,
    THINGS_MAX,
    read_bytes,
    read_lines,
    require_at_most,
)

_ANNOTATION_DIRECTORIES = ('annotations', 'annots', 'labels', 'xmls')
# The masks in SegmentationClass have the names of the images too.
_IMAGE_DIRECTORIES = ('jpegimages', 'images', 'imgs')

# The images by their stem, for the names of a directory in lower case.
_Images = dict[tuple[str, ...], dict[str, Path]]


def read_voc(directory: Path, files: Sequence[Path], note: Note) -> Annotations:
    """Read the XML files among all files below a directory, except those of a training split."""
    images: _Images = defaultdict(dict)
    for file in filter(is_image, files):
        images[_lower_parts(file.parent)][file.stem] = file
    described = [file for file in files if file.suffix.lower() == '.xml']
    chosen = _of_image_sets(without_training(described, directory, note), note)
    require_at_most(directory, len(chosen), THINGS_MAX, 'images')
    annotated = []
    others = []
    missing = []
    for file in chosen:
        root = _parse(file)
        if root.tag != 'annotation':
            others.append(file)
        elif image := _image_of(file, root, images):
            annotated.append(_annotated(file, root, image))
        else:
            missing.append(file)
    report_skipped(others, 'they are not annotations of Pascal VOC', note)
    report_skipped(missing, f'{directory} has no images for them', note)
    used = {each.file for each in annotated}
    stems = {file.stem for file in described}
    places = {_lower_parts(file.parent) for file in used}
    neighbours = {file for place in places for file in images[place].values()}
    unlabelled = sorted(file for file in neighbours - used if file.stem not in stems)
    report_skipped(unlabelled, 'they have no XML file', note)
    classes = frozenset(name for each in annotated for name in each.classes)
    return Annotations('Pascal VOC', classes, tuple(annotated))


def _lower_parts(path: Path) -> tuple[str, ...]:
    return tuple(part.lower() for part in path.parts)


def _of_image_sets(files: Sequence[Path], note: Note) -> list[Path]:
    """Keep the test split of ImageSets if it has annotations, or else the validation split."""
    by_directory = defaultdict(list)
    for file in files:
        by_directory[file.parent].append(file)
    chosen = []
    for directory, of_directory in by_directory.items():
        for split in ('test.txt', 'val.txt'):
            path = directory.parent / 'ImageSets' / 'Main' / split
            lines = read_lines(path, TABLE_BYTES_MAX) if path.is_file() else ()
            stems = {line.strip() for line in lines}
            if listed := [file for file in of_directory if file.stem in stems]:
                note(f'Reading {len(listed)} images of {path}.')
                break
        chosen += listed or of_directory
    return chosen


def _parse(file: Path) -> Element:
    def refuse_doctype(*declaration: object) -> None:
        # Its entities could expand without bound, or name other files.
        raise CalibrationError(f'{file} has a DOCTYPE, which an annotation must not have')

    builder = TreeBuilder()
    parser = expat.ParserCreate()
    parser.StartDoctypeDeclHandler = refuse_doctype
    parser.StartElementHandler = builder.start
    parser.EndElementHandler = builder.end
    parser.CharacterDataHandler = builder.data
    data = read_bytes(file, ANNOTATION_BYTES_MAX)
    try:
        parser.Parse(data, True)
    except (expat.ExpatError, LookupError, ValueError) as error:
        raise CalibrationError(f'{file} is not valid XML in UTF-8: {error}') from None
    return builder.close()


def _image_of(file: Path, root: Element, images: _Images) -> Path | None:
    own = _lower_parts(file.parent)
    places = [own]
    for index, part in enumerate(own):
        if part in _ANNOTATION_DIRECTORIES:
            places += [(*own[:index], name, *own[index + 1 :]) for name in _IMAGE_DIRECTORIES]
    # The name of the XML file comes first, because `filename` is stale in a renamed data set.
    written = Path(root.findtext('filename', '').strip().replace('\\', '/'))
    for stem in (file.stem, Path(file.stem).stem, written.stem):
        for place in places:
            if image := images.get(place, {}).get(stem):
                return image
    return None


def _annotated(file: Path, root: Element, image: Path) -> AnnotatedImage:
    classes = set()
    clear = set()
    # The parts of an object, such as a person's head, are deeper in the tree.
    for box in root.findall('object'):
        name = box.findtext('name', '').strip()
        if not name:
            raise CalibrationError(f'{file} has an <object> without a <name>')
        classes.add(name)
        if box.findtext('difficult', '').strip().lower() not in ('1', 'true'):
            clear.add(name)
    return AnnotatedImage(image, frozenset(classes), frozenset(classes - clear))
