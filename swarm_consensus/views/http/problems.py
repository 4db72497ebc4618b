"""The errors of the API, as in RFC 9457, and their relation to the answers of a robot."""

from __future__ import annotations

from enum import Enum
from http import HTTPStatus
from typing import Any

from aiohttp import web
import msgspec
from msgspec import Struct

from swarm_consensus.core.base.reasons import RETRY_REJECTED, ReasonCode, code_of, quoted_reason
from swarm_consensus.core.decide.values.types import Status

PROBLEM_TYPE = 'application/problem+json'
RETRY_AFTER_S = 1


class ProblemCode(Enum):
    """The HTTP status and the title of each error. Programs use the names, so they never change."""

    INVALID_REQUEST = 400, 'The request does not fit the OpenAPI document'
    UNAUTHORIZED = 401, 'The token is missing or wrong'
    FORBIDDEN = 403, 'The caller or the station lacks a right'
    NOT_FOUND = 404, 'The resource does not exist'
    UNKNOWN_PATH = 404, 'The API does not have this path'
    METHOD_NOT_ALLOWED = 405, 'The resource does not have this method'
    REQUEST_TIMEOUT = 408, 'The body did not arrive in time'
    NAME_IN_USE = 409, 'The name is in use by work with other content'
    WRONG_STATE = 409, 'The present state does not allow this'
    TOO_LARGE = 413, 'The body is too large'
    NOT_JSON = 415, 'The content type must be application/json'
    REFUSED = 422, 'The swarm has refused the request'
    TOO_MANY_REQUESTS = 429, 'The token has exceeded a limit of this server'
    SWARM_FULL = 429, 'The swarm has no room for more'
    NO_QUORUM = 503, 'The robot reaches no majority; this request has changed nothing'
    UNAVAILABLE = 503, 'No robot can serve this now; this request has changed nothing'
    OUTCOME_UNKNOWN = 504, 'The change may or may not take effect'

    def __init__(self, status: int, title: str) -> None:
        self.status = status
        self.title = title
        self.text = self.name.lower().replace('_', '-')


class ProblemDocument(Struct):
    """An error, as in RFC 9457. `code` is stable, and `detail` is for people."""

    type: str
    title: str
    status: int
    code: str
    detail: str


class ProblemError(Exception):
    """Ends a request with an error."""

    def __init__(self, code: ProblemCode, detail: str) -> None:
        super().__init__(detail)
        self.code = code

    def document(self) -> ProblemDocument:
        """Return the body of the response."""
        code = self.code
        # The text may quote a request that is not UTF-8.
        detail = str(self).encode(errors='replace').decode()
        kind = f'urn:swarm-consensus:{code.text}'
        return ProblemDocument(kind, code.title, code.status, code.text, detail)

    def response(self) -> web.Response:
        """Return the response."""
        body = msgspec.json.encode(self.document())
        response = web.Response(status=self.code.status, body=body, content_type=PROBLEM_TYPE)
        if response.status == HTTPStatus.UNAUTHORIZED:
            response.headers['WWW-Authenticate'] = 'Bearer'
        elif response.status in (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE):
            response.headers['Retry-After'] = str(RETRY_AFTER_S)
        return response


# By the name of a `TaskResultStatus` or `MissionResultStatus`; the others mean WRONG_STATE.
_RESULTS = {
    'NOT_FOUND': ProblemCode.NOT_FOUND,
    'EXISTS': ProblemCode.NAME_IN_USE,
    'FULL': ProblemCode.SWARM_FULL,
    'SESSION_EXPIRED': ProblemCode.OUTCOME_UNKNOWN,
}
_REASONS: dict[ReasonCode | None, ProblemCode] = {
    ReasonCode.OUTCOME_UNKNOWN: ProblemCode.OUTCOME_UNKNOWN,
    ReasonCode.FORBIDDEN: ProblemCode.FORBIDDEN,
    ReasonCode.WRONG_STATE: ProblemCode.WRONG_STATE,
    ReasonCode.UNAVAILABLE: ProblemCode.UNAVAILABLE,
    ReasonCode.OVERLOADED: ProblemCode.UNAVAILABLE,
}


def problem_of(answer: Any, *, changes: bool, has_quorum: bool) -> ProblemError | None:
    """
    Return the error for a result of the Python client, or None if it is a success.

    :param changes: whether the request was for a change, whose outcome may be unknown.
    :param has_quorum: whether any robot has one. A fenced or removed robot refuses valid requests.
    """
    if answer.status.answered:
        return None
    result = getattr(answer, 'result', None)
    reason = answer.reason
    if answer.status is Status.UNKNOWN:
        reason = quoted_reason(RETRY_REJECTED, reason)
    stated = _REASONS.get(code_of(reason))
    if answer.status is Status.NO_QUORUM:
        code = ProblemCode.NO_QUORUM
    elif answer.status is Status.UNKNOWN and changes:
        code = ProblemCode.OUTCOME_UNKNOWN
    elif result is not None:
        code = _RESULTS.get(result.name, ProblemCode.WRONG_STATE)
    elif stated is not None:
        code = stated
    elif not has_quorum:
        code = ProblemCode.NO_QUORUM
    else:
        code = ProblemCode.UNAVAILABLE if answer.status is Status.UNKNOWN else ProblemCode.REFUSED
    return ProblemError(code, answer.reason)


def not_found(what: str, stale: bool) -> ProblemError:
    """Return the error for something that a read has not found. A stale read cannot prove that."""
    if stale:
        return ProblemError(ProblemCode.UNAVAILABLE, f'this robot has no {what}, but may be behind')
    return ProblemError(ProblemCode.NOT_FOUND, f'the swarm has no {what}')
