"""COCO has 80 classes, which some models number from 0 to 79, and others from 1 to 90 with gaps."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from swarm_consensus.inference.labels import UNUSED, background_classes

CLASSES = 80
ID_MAX = 90
UNUSED_IDS = (12, 26, 29, 30, 45, 66, 68, 69, 71, 83)
# The published lists differ in the spelling of other names.
_NAMES = {0: 'person', 11: 'stop sign', 16: 'dog', 79: 'toothbrush'}

WITH_GAPS = (
    f"these are COCO's {CLASSES} names, but its class numbers go from 1 to {ID_MAX}. Use a list "
    f'with these numbers, or put `background` first, and `{UNUSED}` at the numbers '
    f'{", ".join(map(str, UNUSED_IDS))}'
)


def lacks_gaps(labels: Sequence[str]) -> bool:
    """Return whether the labels are COCO's 80 names, with at most a background before them."""
    names = labels[1:] if 0 in background_classes(labels) else labels
    return len(names) == CLASSES and all(
        names[number].lower().replace('_', ' ') == name for number, name in _NAMES.items()
    )


def coco_advice(labels: Sequence[str], counts: Collection[int]) -> str:
    """Return how to correct COCO's 80 names for a model with one of these counts, or ''."""
    is_numbered_with_gaps = ID_MAX in counts or ID_MAX + 1 in counts
    return WITH_GAPS if is_numbered_with_gaps and lacks_gaps(labels) else ''
