"""Queries a language model repeatedly and combines the answers into a label distribution."""

from __future__ import annotations

from collections.abc import Callable, Sequence
import json
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.agents.judge.question import Case, LabelQuestion
from swarm_consensus.features.agents.judge.replies import AnswerError, read_shares

Floats = NDArray[np.float64]
# Optional request parameters that some endpoints reject.
OPTIONAL_PARAMETERS = ('logprobs', 'max_tokens', 'temperature')


class EndpointError(Exception):
    """
    The request to the endpoint failed; the message gives the reason.

    :param refused: which of `OPTIONAL_PARAMETERS` may be the cause, the most likely first.
    """

    def __init__(self, text: str, *, refused: Sequence[str] = ()) -> None:
        super().__init__(text)
        self.refused = refused


class Judge:
    """
    Classifies cases by asking a model one question.

    :param asks: number of requests per judgement, >= 1.
    :param fields: request fields that override the defaults; a None value removes the field.
    :param post: sends a request body and returns the response body; raises EndpointError.
    :ivar unsupported: parameters that the endpoint has rejected; later requests omit them.
    """

    def __init__(
        self,
        question: LabelQuestion,
        asks: int,
        fields: dict[str, Any],
        post: Callable[[bytes], bytes],
    ) -> None:
        self._question = question
        self._asks = asks
        self._fields = fields
        self._post = post
        self._turn = 0
        self.unsupported: tuple[str, ...] = ()

    def judge(self, case: Case) -> Floats:
        """
        Return each label's share of the answers, shape (labels,), summing to 1.

        Invalid answers are spread evenly over all labels.

        :raises EndpointError: a request failed.
        :raises AnswerError: no answer names a label; the last error is raised.
        """
        labels = self._question.labels
        total = np.zeros(len(labels))
        error = None
        for _ in range(self._asks):
            options = self._question.options(self._turn)
            body = self._ask(case)
            self._turn += 1
            try:
                shares = read_shares(body, self._question.marks, options)
            except AnswerError as wrong:
                error = wrong
                continue
            total[[labels.index(option) for option in options]] += shares
        if error is not None and not total.any():
            raise error
        total /= self._asks
        return np.asarray(total + (1.0 - total.sum()) / len(labels))

    def _ask(self, case: Case) -> bytes:
        """Send the request; if a parameter is rejected, retry without it."""
        body = self._question.request(case, self._turn) | self._fields
        body = {name: field for name, field in body.items() if field is not None}
        if not body.get('logprobs'):
            body.pop('top_logprobs', None)
        avoided = self.unsupported
        while True:
            request = _without(body, avoided)
            try:
                answer = self._post(json.dumps(request).encode())
            except EndpointError as error:
                suspects = [name for name in error.refused if name in body and name not in avoided]
                if not suspects:
                    raise
                avoided += (suspects[0],)
            else:
                # Only a successful retry confirms that these parameters were the cause.
                self.unsupported = avoided
                return answer


def _without(body: dict[str, Any], parameters: Sequence[str]) -> dict[str, Any]:
    """Return a request without the given parameters; `max_tokens` is renamed instead."""
    request = {name: field for name, field in body.items() if name not in parameters}
    if 'logprobs' in parameters:
        request.pop('top_logprobs', None)
    if 'max_tokens' in parameters:
        request.setdefault('max_completion_tokens', body['max_tokens'])
    return request
