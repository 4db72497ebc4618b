"""The classes in each image of a data set, whatever its format."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
import re

from swarm_consensus.core.base.values import value
from swarm_consensus.operations.calibration.examples import Note

_TRAINING = re.compile(r'train(ing|val)?[0-9]*', re.IGNORECASE)


@value
class AnnotatedImage:
    """
    An image, and the classes that have a box in it.

    :param difficult: those of the classes whose boxes are all marked as hard to recognize.
    """

    file: Path
    classes: frozenset[str]
    difficult: frozenset[str] = frozenset()


@value
class Annotations:
    """A data set; `classes` also has those that are declared, but have no box."""

    format: str
    classes: frozenset[str]
    images: tuple[AnnotatedImage, ...]


def is_training(directory: Path) -> bool:
    """Return whether a directory has the name of a training split."""
    return bool(_TRAINING.fullmatch(directory.name))


def without_training(files: Sequence[Path], directory: Path, note: Note) -> list[Path]:
    """Drop the files in a training split below a directory, on which a model looks too good."""
    splits: set[Path] = set()
    kept = []
    for file in files:
        parents = file.relative_to(directory).parents
        if split := next(filter(is_training, parents), None):
            splits.add(directory / split)
        else:
            kept.append(file)
    for split in sorted(splits):
        note(f'Skipped, as it is for training: {split}')
    return kept
