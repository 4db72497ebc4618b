"""The limits of each token. A request beyond them is refused before its body is read."""

from __future__ import annotations

import time

from swarm_consensus.core.radio.pacing.budget import TokenBucket
from swarm_consensus.views.http.problems import ProblemCode, ProblemError
from swarm_consensus.views.http.settings import HttpSettings

BODY_BYTES_MAX = 65_536
REQUESTS_OPEN_MAX = 100
# The time in which a caller must send a body, or take a response or a page of events.
TRANSFER_S = 10.0


class OpenLimit:
    """A limit on the number of requests of one kind that are open at a time."""

    def __init__(self, what: str, count_max: int) -> None:
        self._what = what
        self._count_max = count_max
        self._count = 0

    def __enter__(self) -> None:
        if self._count >= self._count_max:
            detail = f'a token may have {self._count_max} open {self._what}'
            raise ProblemError(ProblemCode.TOO_MANY_REQUESTS, detail)
        self._count += 1

    def __exit__(self, *_: object) -> None:
        self._count -= 1


class TokenLimits:
    """The limits of one token, or of all callers that have no valid one."""

    def __init__(self, settings: HttpSettings) -> None:
        self.requests = OpenLimit('requests', REQUESTS_OPEN_MAX)
        self.streams = OpenLimit('streams and waits', settings.streams_max)
        self._rate = TokenBucket(settings.rate_max, settings.rate_max, time.monotonic_ns())

    def count_request(self) -> None:
        """Raise ProblemError if a request exceeds the rate."""
        now_ns = time.monotonic_ns()
        if not self._rate.level(now_ns):
            detail = f'a token may send {self._rate.rate} requests a second'
            raise ProblemError(ProblemCode.TOO_MANY_REQUESTS, detail)
        self._rate.take(1, now_ns)
