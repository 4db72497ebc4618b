"""
HTTP client for a language model endpoint.

A request always ends within its timeout, and immediately when the node stops. Error messages never
contain the API key.
"""

from __future__ import annotations

from collections.abc import Mapping
from email.utils import mktime_tz, parsedate_tz
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
import os
from pathlib import Path
import socket
import threading
import time
from urllib.parse import urlsplit

import msgspec

from swarm_consensus.core.base.typed_text import NotUtf8Error, decode_text
from swarm_consensus.core.settings.problems import MachineError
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


def read_key(variable: str, file: str, environment: Mapping[str, str] = os.environ) -> str:
    """
    Return the API key, or '' if none is configured.

    :param variable: name of an environment variable; '' to use `file`.
    :param file: path of a key file, or ''.
    :raises ValueError: both are given.
    :raises MachineError: the key is missing or invalid.
    """
    if variable and file:
        raise ValueError('key_variable and key_file are both set: leave one of them out')
    if not (variable or file):
        return ''
    parameter = 'key_file' if file else 'key_variable'
    where = 'key_file' if file else 'the environment variable that key_variable names'
    try:
        key = decode_text(Path(file).read_bytes(), file) if file else environment.get(variable, '')
    except NotUtf8Error as error:
        raise MachineError(f'key_file {error}', parameter) from None
    except OSError:
        raise MachineError('key_file cannot be read', parameter) from None
    key = key.strip()
    if not key:
        raise MachineError(f'{where} is empty: it must have the API key', parameter)
    if not key.isascii() or not key.isprintable() or ' ' in key:
        raise MachineError(f'{where} must contain only the API key', parameter)
    return key


class ChatEndpoint:
    """
    HTTP client that sends one request at a time.

    :param url: http or https URL.
    :param key: bearer token; '' sends none.
    :param timeout_s: timeout of one request; also the maximum wait before a retry.
    """

    def __init__(self, url: str, key: str, timeout_s: float) -> None:
        parts = urlsplit(url)
        assert parts.hostname is not None
        self._kind = HTTPSConnection if parts.scheme == 'https' else HTTPConnection
        self._host, self._port = parts.hostname, parts.port
        self._path = parts.path + (f'?{parts.query}' if parts.query else '')
        # Omit the query, which may also contain a secret.
        self.name = f'{parts.scheme}://{parts.netloc}'
        self._key = key
        self._timeout_s = timeout_s
        self._lock = threading.Lock()
        self._socket: socket.socket | None = None
        self._closed = threading.Event()
        self._expired = False
        self._number = 0
        # End of the Retry-After delay, and the error that accompanied it.
        self._retry_at_s, self._refusal = 0.0, ''

    def open(self) -> None:
        """Accept requests again."""
        with self._lock:
            self._closed.clear()

    def close(self) -> None:
        """Abort the request in flight and reject new ones; thread-safe."""
        with self._lock:
            self._closed.set()
            self._hang_up()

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
            response, answer = self._request(body)
            if response.status == 200:
                if len(answer) > ANSWER_BYTES_MAX:
                    raise EndpointError(
                        f'{self.name} answers with more than {ANSWER_BYTES_MAX} bytes'
                    )
                return answer
            message = self._error_message(answer)
            self._refusal = f'{self.name} refuses: {response.status} {shown(message)}'
            refused = _suspects(response.status, message)
            pause_s = _retry_after_s(response)
            if refused or pause_s is None:
                raise EndpointError(self._refusal, refused=refused)
            self._retry_at_s = time.monotonic() + min(pause_s, RETRY_AFTER_MAX_S)
        raise EndpointError(self._refusal)

    def _request(self, body: bytes) -> tuple[HTTPResponse, bytes]:
        """Send a request once, within the timeout; return the response and its body."""
        with self._lock:
            self._expired = False
            self._number += 1
        alarm = threading.Timer(self._timeout_s, self._expire, (self._number,))
        alarm.daemon = True
        alarm.start()
        connection = self._kind(self._host, self._port, timeout=min(CONNECT_S, self._timeout_s))
        try:
            response, answer = self._exchange(connection, body)
        except (OSError, HTTPException) as error:
            raise self._failure(error) from None
        finally:
            alarm.cancel()
            with self._lock:
                self._socket = None
            connection.close()
        if self._closed.is_set() or self._expired:
            # A truncated response may look complete.
            raise self._failure(TimeoutError())
        return response, answer

    def _exchange(self, connection: HTTPConnection, body: bytes) -> tuple[HTTPResponse, bytes]:
        connection.connect()
        with self._lock:
            if self._closed.is_set() or self._expired:
                raise TimeoutError
            self._socket = connection.sock
        connection.sock.settimeout(self._timeout_s)
        headers = {'Content-Type': 'application/json', 'Accept': 'application/json'}
        if self._key:
            headers['Authorization'] = f'Bearer {self._key}'
        connection.request('POST', self._path, body, headers)
        response = connection.getresponse()
        return response, response.read(ANSWER_BYTES_MAX + 1)

    def _expire(self, number: int) -> None:
        with self._lock:
            # The timer may fire just after its request has finished.
            if number == self._number:
                self._expired = True
                self._hang_up()

    def _hang_up(self) -> None:
        """Shut down the socket to wake the thread that is blocked on it."""
        if self._socket is None:
            return
        try:
            # Bypass the TLS shutdown, which would modify state that the other thread uses.
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)
        except OSError:
            self._socket = None  # already closed

    def _failure(self, error: Exception) -> EndpointError:
        if self._closed.is_set():
            return EndpointError(CLOSED)
        if self._expired or isinstance(error, TimeoutError):
            return EndpointError(f'{self.name} does not answer within {self._timeout_s:g} s')
        if isinstance(error, HTTPException):
            return EndpointError(f'{self.name} sent an invalid HTTP response')
        why = getattr(error, 'strerror', None) or type(error).__name__
        return EndpointError(f'{self.name} cannot be reached: {why}')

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


def _retry_after_s(response: HTTPResponse) -> float | None:
    """Return the Retry-After delay (RFC 9110, 10.2.3), or None if missing or invalid."""
    header = response.getheader('Retry-After', '').strip()
    if header.replace('.', '', 1).isdecimal():
        return float(header)
    until_s = _http_date_s(header)
    if until_s is None:
        return None
    # Prefer the server's clock, since the robot's may be wrong.
    return until_s - (_http_date_s(response.getheader('Date', '')) or time.time())


def _http_date_s(text: str) -> float | None:
    """Return an HTTP date in seconds since the epoch, or None if it is invalid."""
    try:
        date = parsedate_tz(text)
        return None if date is None else float(mktime_tz(date))
    except (ValueError, OverflowError):
        return None
