"""
Models: async functions that take the conversation and the tools and return a `Reply`.

`thinking(model)` wraps a model in the `think` activity, which also writes the transcript. The
default `think` calls an OpenAI-compatible endpoint such as llama.cpp, Ollama or vLLM. Configure it
with OPENAI_BASE_URL (for example http://localhost:8080/v1), OPENAI_MODEL and OPENAI_API_KEY.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from http.client import HTTPException
import json
import logging
import os
from typing import Any, NamedTuple, Protocol
import urllib.error
import urllib.request

from swarm_consensus.client import SwarmClient, SwarmClientError
from swarm_consensus.examples.agents.tools import cut
from swarm_consensus.missions import ActivityContext, OutcomeUnknown

STREAM = 'transcript'
REPLY_TOKENS_MAX = 1000
# Limits on the JSON size, because a mission can store only a limited amount.
TEXT_BYTES_MAX, CALLS_BYTES_MAX = 1500, 2000
PATIENCE_S = 120.0

# {'role': 'system' or 'user', 'text': ...}, or {'role': 'assistant', 'text': ..., 'calls': [...]}
# with {'name': ..., 'arguments': {...}, 'result': ...} for each call.
Turn = dict[str, Any]
Description = dict[str, Any]


class Reply(NamedTuple):
    """
    A model's reply.

    :param calls: {'name': ..., 'arguments': {...}} for each tool call.
    :param tokens: total tokens of the prompt and the reply.
    """

    text: str = ''
    calls: Sequence[dict[str, Any]] = ()
    tokens: int = 0


class Model(Protocol):
    """A model; raises `OutcomeUnknown` if a call may have been billed without a reply."""

    async def __call__(self, turns: Sequence[Turn], tools: Sequence[Description]) -> Reply: ...


def thinking(model: Model) -> Callable[[ActivityContext, Any], dict[str, Any]]:
    """Return the activity `think` for a model."""

    async def ask(context: ActivityContext, asked: dict[str, Any]) -> dict[str, Any]:
        agent, turns = asked['agent'], asked['turns']
        async with SwarmClient.connect(context.robot) as swarm:

            async def write(number: int, **said: object) -> None:
                record = {'mission': context.mission, 'agent': agent, **said}
                # Each number is written once, even if the request is retried.
                written = await swarm.log.append(
                    STREAM, record, key=agent, producer=context.token, number=number
                )
                written.raise_for_status()

            # Write the transcript first, so that no model is queried without one.
            await write(1, heard=turns[-1])
            reply = _checked(await model(turns, asked['tools']))
            try:
                await write(2, said=reply)
            except SwarmClientError:
                # The reply is already paid for, so return it to the mission anyway.
                logging.getLogger(__name__).exception('an answer is missing in the transcript')
            return reply

    # The function's name is the activity's name.
    def think(context: ActivityContext, asked: Any) -> dict[str, Any]:
        return asyncio.run(ask(context, asked))

    return think


def _checked(reply: Reply) -> dict[str, Any]:
    """Trim a reply to fit in a mission; an invalid reply still counts its tokens."""
    text, calls = reply.text.encode(errors='replace').decode(), list(reply.calls)
    try:
        size = len(json.dumps(calls, ensure_ascii=False, allow_nan=False).encode())
    except (ValueError, RecursionError):
        calls, text = [], '(calls that JSON cannot hold)'
    else:
        if size > CALLS_BYTES_MAX:
            calls, text = [], f'(calls of {size} bytes; {CALLS_BYTES_MAX} are allowed)'
    return {'text': cut(text, TEXT_BYTES_MAX), 'calls': calls, 'tokens': reply.tokens}


# -- an endpoint ----------------------------------------------------------------------------------


async def endpoint(turns: Sequence[Turn], tools: Sequence[Description]) -> Reply:
    """Query the endpoint configured in the environment."""
    if missing := [name for name in ('OPENAI_BASE_URL', 'OPENAI_MODEL') if name not in os.environ]:
        raise ValueError(f'set {" and ".join(missing)}, which name the model')
    asked = {
        'model': os.environ['OPENAI_MODEL'],
        'messages': _messages(turns),
        'tools': [{'type': 'function', 'function': tool} for tool in tools],
        'max_tokens': REPLY_TOKENS_MAX,
    }
    url = f'{os.environ["OPENAI_BASE_URL"].rstrip("/")}/chat/completions'
    headers = {'Content-Type': 'application/json'}
    if 'OPENAI_API_KEY' in os.environ:
        headers['Authorization'] = f'Bearer {os.environ["OPENAI_API_KEY"]}'
    request = urllib.request.Request(url, json.dumps(asked).encode(), headers)
    return _reply(await asyncio.to_thread(_post, request))


def _post(request: urllib.request.Request) -> bytes:
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            answer: bytes = response.read()
            return answer
    except urllib.error.HTTPError as error:
        why = error.read(300).decode(errors='replace')
        raise ValueError(f'{request.full_url} answers {error.code}: {why}') from None
    except urllib.error.URLError:
        # The endpoint was not reached, so a retry is safe.
        raise
    except (OSError, HTTPException) as error:
        raise OutcomeUnknown(f'{request.full_url} gave no answer: {error!r}') from None


def _messages(turns: Sequence[Turn]) -> list[dict[str, Any]]:
    """Convert turns to the endpoint's message format."""
    messages = []
    for number, turn in enumerate(turns):
        message = {'role': turn['role'], 'content': turn['text']}
        messages.append(message)
        for place, call in enumerate(turn.get('calls', ())):
            key = f'call{number:03}{place:02}'
            function = {'name': call['name'], 'arguments': json.dumps(call['arguments'])}
            message.setdefault('tool_calls', []).append(
                {'id': key, 'type': 'function', 'function': function}
            )
            messages.append({'role': 'tool', 'tool_call_id': key, 'content': call['result']})
    return messages


def _reply(answer: bytes) -> Reply:
    """Parse an endpoint's response; a malformed one becomes the reply text."""
    try:
        found = json.loads(answer)
        message = found['choices'][0]['message']
        tokens = int((found.get('usage') or {}).get('total_tokens', len(answer) // 3))
        functions = [call['function'] for call in message.get('tool_calls') or ()]
        calls = [{'name': str(x['name']), 'arguments': _arguments(x)} for x in functions]
        return Reply(str(message.get('content') or ''), calls, tokens)
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
        return Reply(answer.decode(errors='replace'), (), len(answer) // 3)


def _arguments(function: dict[str, Any]) -> object:
    """Parse the arguments of a call; invalid JSON stays text, which tools reject."""
    text = function.get('arguments') or '{}'
    try:
        return json.loads(text)
    except ValueError:
        return text


think = thinking(endpoint)
