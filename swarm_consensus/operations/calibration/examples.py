"""Labelled things, and their split into a part for fitting and a held-out part."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats

Indices = NDArray[np.intp]
Mask = NDArray[np.bool_]
# Shows the user a remark on the data.
Note = Callable[[str], None]

# The true label of a thing of no known class.
UNKNOWN = -1
# Two fitted numbers need fewer things than the guarantee does.
FITTING_SHARE = 1 / 3


class CalibrationError(Exception):
    """The input is invalid; the message is meant for the user."""


@value
class Examples:
    """
    What the robots' models say about each thing.

    :param logits: shape (things, views, labels), before temperature and prior. With `select`, they
        are for the model's labels, and padded to the widest model or the subject. A detector
        has its best score in place of each logit.
    :param robots: shape (things, views), the index of each view's robot. The order is random, so
        the first n views are those of a random team of n robots.
    :param truth: shape (things,), the index of the true label, or UNKNOWN.
    :param is_fitting: shape (things,); the other things are held out.
    """

    logits: Floats
    robots: Indices
    truth: Indices
    is_fitting: Mask

    @property
    def views(self) -> int:
        """Return the number of views of each thing."""
        return int(self.robots.shape[1])

    def subset(self, mask: Mask) -> Examples:
        """Return some of the things."""
        return Examples(
            self.logits[mask], self.robots[mask], self.truth[mask], self.is_fitting[mask]
        )


def random_split(things: int, random: np.random.Generator) -> Mask:
    """Return which things are for fitting."""
    return random.permutation(things) < round(things * FITTING_SHARE)
