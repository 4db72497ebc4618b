"""A judge that calibrates its answers on examples."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.agents.judge.calibration import UNCALIBRATED, JudgeCalibration, fit
from swarm_consensus.features.agents.judge.judge import Judge
from swarm_consensus.features.agents.judge.question import Case
from swarm_consensus.features.agents.judge.replies import AnswerError

Floats = NDArray[np.float64]


class UselessAnswersError(Exception):
    """The model performs worse than random guessing."""


class CalibratedJudge:
    """
    Judge that calibrates on all examples before it provides evidence.

    :param examples: cases, each with the index of its label.
    :ivar right: number of examples that the model classified correctly.
    """

    def __init__(self, judge: Judge, labels: int, examples: Sequence[tuple[Case, int]]) -> None:
        self._judge = judge
        self._labels = labels
        self._examples = examples
        self._shares: list[Floats] = []
        self._calibration: JudgeCalibration | None = None if examples else UNCALIBRATED
        self.right = 0

    @property
    def learned(self) -> int:
        """Return how many examples the model has judged."""
        return len(self._shares)

    @property
    def ready(self) -> bool:
        """Return whether all examples have been judged."""
        return self._calibration is not None

    def learn(self) -> None:
        """
        Query the model on the examples; after an error, the next call resumes.

        :raises EndpointError: a request failed.
        """
        for case, label in self._examples[self.learned :]:
            try:
                shares = self._judge.judge(case)
                self.right += int(shares.argmax()) == label
            except AnswerError:
                # An invalid answer carries no evidence, as in normal operation.
                shares = np.full(self._labels, 1.0 / self._labels)
            self._shares.append(shares)
        if not self.ready:
            truth = [label for _, label in self._examples]
            self._calibration = fit(np.stack(self._shares), truth)

    def log_likelihood(self, case: Case) -> Floats:
        """
        Return the natural-log likelihood of each label for a case, shape (labels,).

        :raises EndpointError: a request failed.
        :raises AnswerError: no answer names a label.
        :raises UselessAnswersError: the model performs worse than guessing.
        """
        assert self._calibration is not None, 'call learn first'
        if self._calibration.scale <= 0.0:
            raise UselessAnswersError(
                f'the model judges worse than by guessing: {self.right} of {self.learned} examples '
                'are right'
            )
        return self._calibration.log_likelihood(self._judge.judge(case))
