"""Tests with loopback endpoints that hang, respond slowly, refuse or send invalid data."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
import json
import socket
import threading
import time

import pytest

from swarm_consensus.features.agents.judge.endpoint import ChatEndpoint
from swarm_consensus.features.agents.judge.endpoint_settings import (
    chat_url,
    read_key,
    request_fields,
    variable_problem,
)
from swarm_consensus.features.agents.judge.judge import EndpointError, Judge
from swarm_consensus.features.agents.judge.question import Case, LabelQuestion

KEY = 'sk-very-secret'
TRUNCATED = b'HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{}'


@contextmanager
def server(
    talk: Callable[[socket.socket], object], requests: list[bytes] | None = None
) -> Iterator[str]:
    """Accept one connection at a time, read its request, and let `talk` send the response."""
    listener = socket.create_server(('127.0.0.1', 0))

    def serve() -> None:
        while True:
            try:
                connection, _ = listener.accept()
            except OSError:
                return
            with connection:
                data = b''
                while b'\r\n\r\n{}' not in data and (more := connection.recv(65_536)):
                    data += more
                if requests is not None:
                    requests.append(data)
                talk(connection)

    thread = threading.Thread(target=serve, daemon=True)
    thread.start()
    try:
        yield chat_url(f'http://127.0.0.1:{listener.getsockname()[1]}')
    finally:
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()
        thread.join()


def response(status: str, body: bytes, *headers: str) -> Callable[[socket.socket], None]:
    head = [f'HTTP/1.1 {status}', f'Content-Length: {len(body)}', *headers, '', '']
    return lambda connection: connection.sendall('\r\n'.join(head).encode() + body)


def drip(connection: socket.socket) -> None:
    """Send one byte at a time, slowly, until the client disconnects."""
    try:
        for byte in b'HTTP/1.1 200 OK\r\nX: ' + b'x' * 10_000:
            connection.send(bytes([byte]))
            time.sleep(0.02)
    except OSError:
        return


def hang(connection: socket.socket) -> None:
    """Wait until the client disconnects."""
    connection.recv(1)


def test_endpoint_sends_api_key_and_returns_response_body() -> None:
    requests: list[bytes] = []
    with server(response('200 OK', b'{"choices": []}'), requests) as url:
        assert url.endswith('/v1/chat/completions')
        assert ChatEndpoint(url, KEY, 10.0).post(b'{}') == b'{"choices": []}'
    [request] = requests
    assert request.startswith(b'POST /v1/chat/completions HTTP/1.1\r\n')
    assert f'\r\nAuthorization: Bearer {KEY}\r\n'.encode() in request


def test_endpoint_does_not_follow_redirects() -> None:
    requests: list[bytes] = []
    with server(response('307 There', b'', 'Location: /there'), requests) as url:
        with pytest.raises(EndpointError, match='refuses: 307'):
            ChatEndpoint(url, KEY, 10.0).post(b'{}')
    assert len(requests) == 1


@pytest.mark.parametrize('talk', [hang, drip])
def test_slow_endpoint_times_out(talk) -> None:
    with server(talk) as url:
        begun = time.monotonic()
        with pytest.raises(EndpointError, match=r'does not answer within 0\.5 s'):
            ChatEndpoint(url, KEY, 0.5).post(b'{}')
        # The full response would take minutes.
        assert time.monotonic() - begun < 60.0


def test_a_request_ends_when_the_node_stops() -> None:
    waits = threading.Event()

    def talk(connection: socket.socket) -> None:
        waits.set()
        hang(connection)

    with server(talk) as url:
        endpoint = ChatEndpoint(url, KEY, 3600.0)
        errors: list[Exception] = []

        def ask() -> None:
            try:
                endpoint.post(b'{}')
            except EndpointError as error:
                errors.append(error)

        thread = threading.Thread(target=ask)
        thread.start()
        waits.wait()
        endpoint.close()
        thread.join()
        assert 'stopped' in str(errors[0])
        with pytest.raises(EndpointError, match='stopped'):
            endpoint.post(b'{}')


@pytest.mark.parametrize(
    ('talk', 'why', 'refused'),
    [
        (
            response('401 No', f'{{"error": {{"message": "Bad key {KEY}"}}}}'.encode()),
            r"refuses: 401 'Bad key \*\*\*'",
            False,
        ),
        (response('400 No', b'{"error": "no logprobs"}'), "refuses: 400 'no logprobs'", True),
        (response('502 No', b'<html>\x00\xff' + b'x' * 9999), 'refuses: 502', False),
        (lambda connection: connection.sendall(b'SSH-2.0\r\n'), 'invalid HTTP response', False),
        (lambda connection: connection.sendall(TRUNCATED), 'invalid HTTP response', False),
        (lambda connection: None, 'invalid HTTP response', False),
        (response('200 OK', b'x' * 4_000_001), 'more than 4000000 bytes', False),
    ],
)
def test_error_response_raises_without_leaking_api_key(talk, why: str, refused: bool) -> None:
    with server(talk) as url, pytest.raises(EndpointError, match=why) as error:
        ChatEndpoint(url, KEY, 10.0).post(b'{}')
    assert bool(error.value.refused) is refused
    assert KEY not in str(error.value)


def in_turn(*talks: Callable[[socket.socket], None]) -> Callable[[socket.socket], None]:
    """Use each responder once, in order, and then repeat the last one."""
    remaining = iter(talks)
    return lambda connection: next(remaining, talks[-1])(connection)


@pytest.mark.parametrize('status', ['429 Too Many Requests', '503 Unavailable'])
def test_request_is_retried_after_retry_after_delay(status: str) -> None:
    talk = in_turn(response(status, b'', 'Retry-After: 0.2'), response('200 OK', b'fine'))
    with server(talk) as url:
        begun = time.monotonic()
        assert ChatEndpoint(url, KEY, 60.0).post(b'{}') == b'fine'
        # A lower bound holds on a busy machine, too.
        assert time.monotonic() - begun >= 0.2


@pytest.mark.parametrize(
    'headers',
    [
        ['Retry-After: 3000'],
        ['Retry-After: ' + '9' * 400],
        ['Retry-After: Fri, 31 Dec 2999 23:59:59 GMT'],
        ['Retry-After: Sat, 01 Jan 2000 00:50:00 GMT', 'Date: Sat, 01 Jan 2000 00:00:00 GMT'],
    ],
)
def test_no_request_is_sent_during_long_retry_after_delay(headers: list[str]) -> None:
    requests: list[bytes] = []
    with server(response('429 No', b'slow down', *headers), requests) as url:
        endpoint = ChatEndpoint(url, KEY, 60.0)
        for _ in range(2):
            with pytest.raises(EndpointError, match=r"429 'slow down'; .* wait for [23]\d\d\d s"):
                endpoint.post(b'{}')
    assert len(requests) == 1


@pytest.mark.parametrize(
    ('header', 'sent'),
    [('0', 3), ('Sat, 01 Jan 2000 00:00:00 GMT', 3), ('soon', 1), ('nan', 1), ('-1', 1), ('', 1),
     ('Sat, 01 Jan 99999999999 00:00:00 GMT', 1)],
)  # fmt: skip
def test_retries_are_limited_and_require_valid_retry_after_header(header: str, sent: int) -> None:
    requests: list[bytes] = []
    with server(response('429 No', b'', f'Retry-After: {header}'), requests) as url:
        with pytest.raises(EndpointError, match='refuses: 429'):
            ChatEndpoint(url, KEY, 60.0).post(b'{}')
    assert len(requests) == sent


def test_retry_delay_is_interrupted_when_node_stops() -> None:
    def talk(connection: socket.socket) -> None:
        response('429 No', b'', 'Retry-After: 3000')(connection)
        hang(connection)
        threading.Timer(0.1, endpoint.close).start()

    with server(talk) as url:
        endpoint = ChatEndpoint(url, KEY, 3600.0)
        with pytest.raises(EndpointError, match='stopped'):
            endpoint.post(b'{}')


@contextmanager
def judge_of(
    refusals: dict[str, tuple[int, str]], requests: list[dict], **fields: object
) -> Iterator[Judge]:
    """Yield a judge whose endpoint refuses some parameters, each with a status and a message."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
            requests.append(request)
            status, text = next((refusals[name] for name in refusals if name in request), (200, ''))
            answer = {'choices': [{'message': {'content': 'open'}}]}
            self.send_response(status)
            self.end_headers()
            self.wfile.write(json.dumps({'error': {'message': text}} if text else answer).encode())

    with HTTPServer(('127.0.0.1', 0), Handler) as http:
        thread = threading.Thread(target=http.serve_forever, args=(0.01,))
        thread.start()
        endpoint = ChatEndpoint(chat_url(f'http://127.0.0.1:{http.server_port}'), '', 60.0)
        try:
            yield Judge(LabelQuestion('Is it open?', ['open', 'closed']), 2, fields, endpoint.post)
        finally:
            http.shutdown()
            thread.join()


TOKENS = {'max_tokens': (400, 'proxy error: ' * 20 + "Unsupported parameter: 'max_tokens'")}
LOGPROBS = {'logprobs': (403, 'You are not allowed to request logprobs from this model')}
TEMPERATURE = {'temperature': (400, "Unsupported parameter: 'temperature'")}


@pytest.mark.parametrize(
    'refusals',
    [TOKENS, LOGPROBS, {'logprobs': (422, 'invalid')}, LOGPROBS | TOKENS,
     TEMPERATURE | TOKENS | LOGPROBS],
)  # fmt: skip
def test_refused_parameter_is_remembered_and_not_sent_again(refusals) -> None:
    requests: list[dict] = []
    with judge_of(refusals, requests, max_tokens=4000) as judge:
        assert list(judge.judge(Case())) == [1, 0]
    assert judge.unsupported == tuple(refusals)
    assert len(requests) == len(refusals) + 2
    last = requests[-1]
    assert last['max_completion_tokens' if 'max_tokens' in refusals else 'max_tokens'] == 4000
    assert ('top_logprobs' in last) == ('logprobs' not in refusals)


@pytest.mark.parametrize(('status', 'sent'), [(400, 2), (403, 1)])
def test_unrelated_error_does_not_mark_parameters_unsupported(status: int, sent: int) -> None:
    requests: list[dict] = []
    with judge_of({'messages': (status, 'unknown model')}, requests) as judge:
        with pytest.raises(EndpointError, match='unknown model'):
            judge.judge(Case())
    assert (len(requests), judge.unsupported) == (sent, ())


def test_unreachable_endpoint_raises_endpoint_error() -> None:
    with server(hang) as url:
        pass
    with pytest.raises(EndpointError, match='cannot be reached: Connection refused'):
        ChatEndpoint(url, KEY, 10.0).post(b'{}')


@pytest.mark.parametrize(
    ('endpoint', 'url'),
    [
        ('http://127.0.0.1:8080', 'http://127.0.0.1:8080/v1/chat/completions'),
        ('http://localhost:11434/v1/', 'http://localhost:11434/v1/chat/completions'),
        ('https://x.org/a/chat/completions?v=1', 'https://x.org/a/chat/completions?v=1'),
        ('http://[::1]:1/v1', 'http://[::1]:1/v1/chat/completions'),
    ],
)
def test_chat_url_accepts_common_url_forms(endpoint: str, url: str) -> None:
    assert chat_url(endpoint) == url


@pytest.mark.parametrize(
    'endpoint',
    ['', '127.0.0.1:8080', 'localhost', 'ftp://x/v1', 'http://', 'http://x:y/', 'http://x:0/',
     f'http://user:{KEY}@x/v1', f'http://x/v1 {KEY}', 'http://[::1/v1'],
)  # fmt: skip
def test_invalid_url_is_rejected_without_leaking_api_key(endpoint: str) -> None:
    with pytest.raises(ValueError, match='^must') as error:
        chat_url(endpoint)
    assert KEY not in str(error.value)


def test_api_key_is_read_from_environment_or_file(tmp_path) -> None:
    file = tmp_path / 'key'
    file.write_text(f'{KEY}\n')
    assert read_key('', str(file), {}) == KEY
    file.write_text(f'{KEY}\r\n', encoding='utf-8-sig')
    assert read_key('', str(file), {}) == KEY
    file.write_text(KEY, encoding='utf-16')
    assert read_key('MODEL_KEY', '', {'MODEL_KEY': KEY}) == KEY
    assert read_key('', '', {}) == ''
    for variable, path, environment, why in (
        ('MODEL_KEY', str(file), {}, 'both set'),
        ('MODEL_KEY', '', {}, 'is empty'),
        ('MODEL_KEY', '', {'MODEL_KEY': f'{KEY}\nX: y'}, 'only the API key'),
        ('', str(tmp_path), {}, 'cannot be read'),
        ('', str(file), {}, 'key:1: not UTF-8 text'),
    ):
        with pytest.raises(ValueError, match=why) as error:
            read_key(variable, path, environment)
        assert KEY not in str(error.value)


def test_api_key_given_as_variable_name_is_rejected() -> None:
    assert 'key itself' in variable_problem(KEY)
    assert not variable_problem('MODEL_KEY') and not variable_problem('')


@pytest.mark.parametrize('text', ['{', '[]', '3', '{"messages": []}', '{"n": 3}'])
def test_invalid_extra_request_fields_are_rejected(text: str) -> None:
    with pytest.raises(ValueError, match='must'):
        request_fields(text)
