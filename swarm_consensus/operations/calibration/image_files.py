"""Finds the image files of each thing, by their directories or by a table."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
import hashlib
from pathlib import Path

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.labels import abridged
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.label_names import LabelMatcher, loose
from swarm_consensus.operations.calibration.tables import read_table

_SUFFIXES = '.bmp .gif .jfif .jpeg .jpg .pgm .png .ppm .tif .tiff .webp'.split()
_UNSUPPORTED_SUFFIXES = ('.avif', '.dng', '.heic', '.heif')
# Hidden files, and the thumbnails and metadata of macOS archives and of network drives.
_IGNORED_PREFIXES = ('.', '__MACOSX', '@eaDir')

# The files of each thing, by the names of its label and of itself.
_Groups = dict[tuple[str, str], list[Path]]


@value
class PhotographedThing:
    """The views of one thing, and the index of its label or UNKNOWN."""

    files: tuple[Path, ...]
    truth: int


def find_things(
    directory: Path, table: Path | None, matcher: LabelMatcher, note: Note, *, single_views: bool
) -> list[PhotographedThing]:
    """
    Return the things in a directory.

    :param table: has the label of each file; None takes the labels from the subdirectories.
    :param single_views: each image is another thing, even in a subdirectory of its label.
    :raises CalibrationError: there are no labelled images, or the labels are invalid.
    """
    images = _images(directory, note)
    if table is None:
        groups = _by_directory(directory, images, single_views, note)
    else:
        groups = _by_table(directory, images, table, note)
    truths = matcher.truths(label for label, _ in groups)
    things = [
        PhotographedThing(tuple(sorted(files)), truths[label])
        for (label, _), files in groups.items()
        if label in truths
    ]
    if not things:
        raise CalibrationError(
            f'{directory} has no labelled images: put them into a directory for each label, or '
            'give a table with --truth'
        )
    return without_copies(things, note)


def is_image(file: Path) -> bool:
    """Return whether a file exists, and has the suffix of a supported image format."""
    return file.suffix.lower() in _SUFFIXES and file.is_file()


def walk(directory: Path, ancestors: tuple[Path, ...] = ()) -> Iterator[Path]:
    """Yield the visible files, and follow links unless they form a loop."""
    real = directory.resolve()
    if real in ancestors:
        return
    for path in sorted(directory.iterdir()):
        if path.name.startswith(_IGNORED_PREFIXES):
            continue
        if path.is_dir():
            yield from walk(path, (*ancestors, real))
        else:
            yield path


def _images(directory: Path, note: Note) -> list[Path]:
    images = []
    unsupported = []
    others = []
    for file in walk(directory):
        if is_image(file):
            images.append(file)
        elif file.suffix.lower() in _UNSUPPORTED_SUFFIXES:
            unsupported.append(file)
        else:
            others.append(file)
    report_skipped(unsupported, 'their format cannot be decoded (export them as JPEG)', note)
    report_skipped(others, 'they are not images', note)
    return images


def report_skipped(files: Sequence[Path], reason: str, note: Note) -> None:
    """Name some files that are not used, and why."""
    if files:
        note(f'Skipped, as {reason}: {abridged([file.name for file in files])}')


def _by_directory(directory: Path, images: list[Path], single_views: bool, note: Note) -> _Groups:
    groups: _Groups = defaultdict(list)
    unlabelled = []
    for file in images:
        label, *below = file.relative_to(directory).parts
        if not below:
            unlabelled.append(file)
            continue
        is_alone = single_views or len(below) == 1
        groups[label, str(file if is_alone else file.parent)].append(file)
    report_skipped(unlabelled, "they are in no label's directory", note)
    if with_views := sum(len(files) > 1 for files in groups.values()):
        note(
            f'{with_views} subdirectories are taken as the views of one thing each. If their '
            'images show different things, give --single-views.'
        )
    return groups


def _by_table(directory: Path, images: list[Path], path: Path, note: Note) -> _Groups:
    table = read_table(path, ('file', 'label'))
    by_name: dict[str, list[Path]] = defaultdict(list)
    for file in images:
        by_name[loose(file.name)].append(file)
        by_name[loose(file.stem)].append(file)
    groups: _Groups = defaultdict(list)
    labels: dict[str, str] = {}
    missing = []
    for row in table.labelled_rows(note):
        named = Path(row.required(table.columns['file']).replace('\\', '/'))
        image = named_image(row.place, named, by_name[loose(named.name)], directory)
        if image is None:
            missing.append(named)
            continue
        label = row.cells[table.columns['label']]
        thing = row.cells[table.columns['thing']] if 'thing' in table.columns else ''
        thing = loose(thing) or str(image)
        if loose(labels.setdefault(thing, label)) != loose(label):
            raise CalibrationError(
                f'{row.place}: "{thing}" is "{label}" here, and "{labels[thing]}" above'
            )
        groups[labels[thing], thing].append(image)
    report_skipped(missing, f'{directory} has no such images', note)
    unlisted = set(images).difference(*groups.values())
    report_skipped(sorted(unlisted), 'the table has no label for them', note)
    return groups


def named_image(place: str, named: Path, candidates: list[Path], directory: Path) -> Path | None:
    """
    Return the candidate whose directories match, as far as both paths have any.

    :raises CalibrationError: several do; the message begins with `place`.
    """
    if directory / named in candidates:
        return directory / named
    matches = []
    for file in candidates:
        own = reversed(file.parent.relative_to(directory).parts)
        pairs = zip(own, reversed(named.parent.parts), strict=False)
        if all(loose(actual) == loose(written) for actual, written in pairs):
            matches.append(file)
    if len(matches) > 1:
        raise CalibrationError(f'{place}: "{named}" can mean {matches[0]} or {matches[1]}')
    return matches[0] if matches else None


def without_copies(things: list[PhotographedThing], note: Note) -> list[PhotographedThing]:
    """Sort the things, and drop repeated files, which would pass for independent evidence."""
    seen = set()
    copies = []
    kept = []
    for thing in sorted(things, key=lambda thing: thing.files):
        files = []
        for file in thing.files:
            # Under another label, a copy stays: dropping it could hide a wrong answer.
            key = (thing.truth, hashlib.sha256(file.read_bytes()).digest())
            if key in seen:
                copies.append(file)
            else:
                files.append(file)
            seen.add(key)
        if files:
            kept.append(PhotographedThing(tuple(files), thing.truth))
    report_skipped(copies, 'they are copies of other images', note)
    return kept
