"""Tests of the requests sent to a model endpoint and the handling of its responses."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
import json
import threading
from typing import Any
import urllib.error

import pytest

from swarm_consensus.examples.agents import models

TOOL = {'name': 'drive', 'description': 'Drive.', 'parameters': {'type': 'object'}}
TURNS = [
    {'role': 'system', 'text': 'You drive.'},
    {'role': 'user', 'text': 'Go there.'},
    {
        'role': 'assistant',
        'text': '',
        'calls': [{'name': 'drive', 'arguments': {'x': 1}, 'result': 'you are there'}],
    },
]


class Endpoint(HTTPServer):
    """
    :ivar answer: status and body of each response; None closes the connection.
    :ivar asked: body and `Authorization` header of the last request.
    """

    answer: tuple[int, bytes] | None = (200, b'')
    asked: tuple[Any, str | None] = (None, None)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:  # noqa: N802
        assert isinstance(self.server, Endpoint) and self.path == '/v1/chat/completions'
        body = self.rfile.read(int(self.headers['Content-Length']))
        self.server.asked = json.loads(body), self.headers['Authorization']
        if self.server.answer is not None:
            status, text = self.server.answer
            self.send_response(status)
            self.end_headers()
            self.wfile.write(text)

    def log_message(self, *_: object) -> None:
        """Suppress logging."""


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Endpoint]:
    with Endpoint(('127.0.0.1', 0), Handler) as endpoint:
        monkeypatch.setenv('OPENAI_BASE_URL', f'http://127.0.0.1:{endpoint.server_port}/v1/')
        monkeypatch.setenv('OPENAI_MODEL', 'small')
        monkeypatch.setenv('OPENAI_API_KEY', 'secret')
        thread = threading.Thread(target=endpoint.serve_forever, args=(0.01,))
        thread.start()
        yield endpoint
        endpoint.shutdown()
        thread.join()


def ask() -> Any:
    return asyncio.run(models.endpoint(TURNS, [TOOL]))


def said(**message: Any) -> tuple[int, bytes]:
    answer = {'choices': [{'message': message}], 'usage': {'total_tokens': 7}}
    return 200, json.dumps(answer).encode()


def test_request_has_the_full_conversation_and_tool_calls_are_returned(server: Endpoint) -> None:
    function = {'name': 'drive', 'arguments': '{"x": 2}'}
    server.answer = said(content=None, tool_calls=[{'id': 'a', 'function': function}])
    assert ask() == ('', [{'name': 'drive', 'arguments': {'x': 2}}], 7)
    asked, key = server.asked
    assert key == 'Bearer secret'
    assert (asked['model'], asked['tools']) == ('small', [{'type': 'function', 'function': TOOL}])
    system, user, assistant, tool = asked['messages']
    assert (system['role'], user) == ('system', {'role': 'user', 'content': 'Go there.'})
    [call] = assistant['tool_calls']
    assert json.loads(call['function']['arguments']) == {'x': 1}
    assert tool == {'role': 'tool', 'tool_call_id': call['id'], 'content': 'you are there'}


@pytest.mark.parametrize('body', [b'<html>', b'[]', b'{"choices": []}', b'\xff', b'[' * 100_000])
def test_malformed_response_is_returned_as_text_and_counts_tokens(
    server: Endpoint, body: bytes
) -> None:
    server.answer = 200, body
    reply = ask()
    assert reply.text == body.decode(errors='replace') and not reply.calls
    assert reply.tokens == len(body) // 3


def test_non_json_tool_arguments_are_kept_as_text(server: Endpoint) -> None:
    server.answer = said(tool_calls=[{'function': {'name': 'drive', 'arguments': '{x: 2'}}])
    assert ask().calls == [{'name': 'drive', 'arguments': '{x: 2'}]


def test_http_error_includes_the_endpoint_message(server: Endpoint) -> None:
    server.answer = 401, b'no such key'
    with pytest.raises(ValueError, match='answers 401: no such key'):
        ask()


def test_missing_response_raises_outcome_unknown(server: Endpoint) -> None:
    server.answer = None
    with pytest.raises(models.OutcomeUnknown, match='gave no answer'):
        ask()


def test_refused_connection_raises_url_error(monkeypatch: pytest.MonkeyPatch) -> None:
    with HTTPServer(('127.0.0.1', 0), Handler) as closed:
        port = closed.server_port
    monkeypatch.setenv('OPENAI_BASE_URL', f'http://127.0.0.1:{port}')
    monkeypatch.setenv('OPENAI_MODEL', 'small')
    with pytest.raises(urllib.error.URLError, match='refused'):
        ask()


def test_missing_endpoint_configuration_raises_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv('OPENAI_BASE_URL', raising=False)
    monkeypatch.setenv('OPENAI_MODEL', 'small')
    with pytest.raises(ValueError, match='set OPENAI_BASE_URL'):
        ask()


@pytest.mark.parametrize(
    'call',
    [
        {'name': 'a', 'arguments': {'x': float('nan')}},
        {'name': 'a', 'arguments': {'x': '\ud800'}},
        {'name': 'a', 'arguments': {'x': 'long' * 1000}},
    ],
)
def test_unstorable_tool_calls_are_replaced_by_an_error_text(call: dict[str, Any]) -> None:
    checked = models._checked(models.Reply('\ud800', [call], 5))
    assert (checked['calls'], checked['tokens']) == ([], 5) and 'calls' in checked['text']
    json.dumps(checked, ensure_ascii=False).encode()
