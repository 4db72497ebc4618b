"""Whether a file on trial disagrees with the running one, over the live images of all robots."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.features.rollout.protocol.values import ModelRunner
from swarm_consensus.inference.pushed.offers import read_agreement


def disagreement(runners: Iterable[ModelRunner], model: str, revision: int) -> str:
    """Return a warning if an accepted file with the same labels mostly disagrees, or else ''."""
    tried = [each for each in runners if each.model == model and each.tried == revision]
    if not all(each.accepted for each in tried):
        return ''
    counts = [read_agreement(each.verdict) for each in tried]
    images = sum(images for _, images in counts)
    different = images - sum(same for same, _ in counts)
    if 2 * different <= images:
        return ''
    return f'the new file disagrees with the old one on {different} of {images} live images'
