"""
The scores that a robot's detector gave at the places of questions (docs/wire.md, "Searches").

They are evidence, so they travel in pages beside the log. The newest version of a page counts.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value

# The directions around an object form this many equal sides, anticlockwise from the x axis.
SIDES = 12
# A question is on the page whose number is its own modulo this.
PAGES = 16
# These three limits keep a page below 8 kB.
QUESTIONS_PER_PAGE = 20
LABELS_PER_QUESTION = 4
LABEL_BYTES_MAX = 64
PERCENT = 100


@value
class LabelScores:
    """The mean score of a label from each side, in percent. An image without it counts as 0."""

    label: Annotated[str, Bounds(length_max=LABEL_BYTES_MAX, allow_nul=True)]
    percent: bytes

    def __post_init__(self) -> None:
        if len(self.percent) != SIDES or max(self.percent) > PERCENT:
            raise ValueError(f'scores must be {SIDES} percentages')


@value
class QuestionScores:
    """One robot's scores for the question with this `number`, from the `sides` that it has seen."""

    number: int
    sides: Annotated[
        tuple[Annotated[int, Bounds(maximum=SIDES - 1)], ...], Bounds(length_max=SIDES)
    ]
    labels: Annotated[tuple[LabelScores, ...], Bounds(length_max=LABELS_PER_QUESTION)]


@value
class ScorePage:
    """One robot's scores for some questions."""

    number: Annotated[int, Bounds(maximum=PAGES - 1)]
    questions: Annotated[tuple[QuestionScores, ...], Bounds(length_max=QUESTIONS_PER_PAGE)]
