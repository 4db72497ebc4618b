"""
HTTP client for a language model endpoint.

A request always ends within its timeout, and immediately when the node stops. Error messages never
contain the API key.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from email.utils import mktime_tz, parsedate_tz
import os
import socket
import ssl
import threading
import time
from urllib.parse import urlsplit

import aiohttp
import msgspec

from swarm_consensus.features.agents.judge.judge import OPTIONAL_PARAMETERS, EndpointError
from swarm_consensus.features.agents.judge.replies import shown

CONNECT_S = 5.0
ANSWER_BYTES_MAX = 4_000_000
INVALID_REQUEST = (400, 422)
FORBIDDEN = 403
# Maximum retries of one request after a Retry-After header.
RETRIES_MAX = 2
# A bad Retry-After header must not disable the judge until a restart.
RETRY_AFTER_MAX_S = 3600.0
CLOSED = 'the node has stopped'


class ChatEndpoint:
    """
    HTTP client that sends one request at a time.

    :param url: http or https URL.
    :param key: bearer token; '' sends none.
    :param timeout_s: timeout of one request; also the maximum wait before a retry.
    """

    def __init__(self, url: str, key: str, timeout_s: float) -> None:
        parts = urlsplit(url)
        self._url = url
        # Omit the query, which may also contain a secret.
        self.name = f'{parts.scheme}://{parts.netloc}'
        self._key = key
        self._timeout_s = timeout_s
        self._lock = threading.Lock()
        self._in_flight: asyncio.Task[object] | None = None
        self._closed = threading.Event()
        # End of the Retry-After delay, and the error that accompanied it.
        self._retry_at_s, self._refusal = 0.0, ''

    def open(self) -> None:
        """Accept requests again."""
        self._closed.clear()

    def close(self) -> None:
        """Abort the request in flight and reject new ones; thread-safe."""
        with self._lock:
            self._closed.set()
            if self._in_flight is not None:
                self._in_flight.get_loop().call_soon_threadsafe(self._in_flight.cancel)

    def post(self, body: bytes) -> bytes:
        """
        Send a request and return the response body.

        Nothing is sent until any Retry-After delay has passed.

        :param body: request body as JSON.
        :raises EndpointError: the request failed.
        """
        deadline_s = time.monotonic() + self._timeout_s
        for _ in range(1 + RETRIES_MAX):
            wait_s = self._retry_at_s - time.monotonic()
            if self._retry_at_s > deadline_s:
                raise EndpointError(f'{self._refusal}; it asks to wait for {wait_s:.0f} s')
            if self._closed.wait(max(0.0, wait_s)):
                raise EndpointError(CLOSED)
            response, answer = asyncio.run(self._request(body))
            if response.status == 200:
                if len(answer) > ANSWER_BYTES_MAX:
                    raise EndpointError(
                        f'{self.name} answers with more than {ANSWER_BYTES_MAX} bytes'
                    )
                return answer
            message = self._error_message(answer)
            self._refusal = f'{self.name} refuses: {response.status} {shown(message)}'
            refused = _suspects(response.status, message)
            pause_s = _retry_after_s(response.headers)
            if refused or pause_s is None:
                raise EndpointError(self._refusal, refused=refused)
            self._retry_at_s = time.monotonic() + min(pause_s, RETRY_AFTER_MAX_S)
        raise EndpointError(self._refusal)

    async def _request(self, body: bytes) -> tuple[aiohttp.ClientResponse, bytes]:
        """Send a request once, within the timeout; return the response and its body."""
        with self._lock:
            if self._closed.is_set():
                raise EndpointError(CLOSED)
            self._in_flight = asyncio.current_task()
        try:
            async with asyncio.timeout(self._timeout_s):
                return await self._exchange(body)
        except asyncio.CancelledError:
            raise EndpointError(CLOSED) from None
        except (OSError, aiohttp.ClientError, aiohttp.http.HttpProcessingError) as error:
            raise EndpointError(f'{self.name} {self._failure(error)}') from None
        finally:
            with self._lock:
                self._in_flight = None

    async def _exchange(self, body: bytes) -> tuple[aiohttp.ClientResponse, bytes]:
        headers = {'Content-Type': 'application/json', 'Accept': 'application/json'}
        if self._key:
            headers['Authorization'] = f'Bearer {self._key}'
        # The system's resolver also knows mDNS names, unlike aiodns, which aiohttp would prefer.
        connector = aiohttp.TCPConnector(resolver=aiohttp.ThreadedResolver())
        timeout = aiohttp.ClientTimeout(sock_connect=CONNECT_S)
        async with (
            aiohttp.ClientSession(connector=connector, headers=headers, timeout=timeout) as session,
            session.post(self._url, data=body, allow_redirects=False) as response,
        ):
            try:
                return response, await response.content.readexactly(ANSWER_BYTES_MAX + 1)
            except asyncio.IncompleteReadError as within_limit:
                return response, within_limit.partial

    def _failure(self, error: Exception) -> str:
        """Describe an error without aiohttp's own text, which may contain the URL's query."""
        if isinstance(error, TimeoutError):
            return f'does not answer within {self._timeout_s:g} s'
        if not isinstance(error, OSError):
            return 'sent an invalid HTTP response'
        cause = error.__cause__
        if isinstance(cause, ssl.SSLError | socket.gaierror):
            return f'cannot be reached: {cause.strerror}'
        why = os.strerror(error.errno) if error.errno else type(error).__name__
        return f'cannot be reached: {why}'

    def _error_message(self, answer: bytes) -> bytes:
        """Return the endpoint's error message with the API key redacted."""
        try:
            said = msgspec.json.decode(answer)['error']
            text = str(said['message'] if isinstance(said, dict) else said).encode()
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError, KeyError, TypeError):
            text = answer
        return text.replace(self._key.encode(), b'***') if self._key else text


def _suspects(status: int, message: bytes) -> list[str]:
    """Return the optional parameters that may have caused an error, the most likely first."""
    named = [name for name in OPTIONAL_PARAMETERS if name.encode() in message.lower()]
    if status in INVALID_REQUEST:
        # Some endpoints refuse log-probabilities without naming them.
        return named if 'logprobs' in named else [*named, 'logprobs']
    return named if status == FORBIDDEN else []


def _retry_after_s(headers: Mapping[str, str]) -> float | None:
    """Return the Retry-After delay (RFC 9110, 10.2.3), or None if missing or invalid."""
    header = headers.get('Retry-After', '').strip()
    if header.replace('.', '', 1).isdecimal():
        return float(header)
    until_s = _http_date_s(header)
    if until_s is None:
        return None
    # Prefer the server's clock, since the robot's may be wrong.
    return until_s - (_http_date_s(headers.get('Date', '')) or time.time())


def _http_date_s(text: str) -> float | None:
    """Return an HTTP date in seconds since the epoch, or None if it is invalid."""
    try:
        date = parsedate_tz(text)
        return None if date is None else float(mktime_tz(date))
    except (ValueError, OverflowError):
        return None
