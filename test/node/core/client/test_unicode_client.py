"""
Any text in any argument of the client is stored unchanged or refused clearly, by a real robot.

Each argument gets each text in turn, while the other arguments are valid.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, suppress
from functools import reduce
import inspect
from itertools import count
from random import Random
import re
from types import SimpleNamespace
from typing import Any

import pytest
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.seeds import BASE, TIMES
from swarm_testing.unicode_methods import (
    CASES,
    METHODS,
    NEW,
    has_key,
    new_mission,
    new_task,
    shared_log,
    text_arguments,
)
from swarm_testing.unicode_robot import ROBOT, STREAM, unicode_robot
from swarm_testing.unicode_texts import invalid_texts, is_invalid, mixed_text, texts

from swarm_consensus.client import NoAnswerError, Status, SwarmClient

NUMBERS = count()
# Converters that wrap a text for arguments that are not plain strings.
SHAPES: dict[str, Callable[[str], object]] = {
    'Sequence[str]': lambda text: [text],
    'Iterable[str]': lambda text: [text],
    'Sequence[tuple[str, str]]': lambda text: [('on', text)],
    'Mapping[str, bytes | str] | None': lambda text: {text: text},
    'Mapping[str, int] | None': lambda text: {text: 0},
    'Mapping[str, float]': lambda text: {text: 1.0},
    'float | Mapping[str, float]': lambda text: {text: 1.0},
    'Mapping[str, ArrayLike]': lambda text: {text: [1.0]},
    'Mapping[str, Mapping[str, float | str]]': lambda text: {text: {text: text}},
}


@pytest.fixture(scope='module')
def robot(tmp_path_factory):
    with unicode_robot(tmp_path_factory.mktemp('unicode')) as process:
        yield process


async def outcome(name: str, result: Any, stack: AsyncExitStack, wait_s: float) -> Any:
    """Await or iterate a result until the text is used; endless calls get `wait_s`."""
    if name in ('swarm.log.of', 'swarm.log.shared'):
        return await result.read(STREAM)
    if inspect.isawaitable(result) and name != 'swarm.tasks.serve':
        return await result
    if hasattr(result, '__aenter__'):
        await stack.enter_async_context(result)
    with suppress(TimeoutError):
        if isinstance(result, AsyncIterator):
            await asyncio.wait_for(anext(result, None), wait_s)
        elif inspect.isawaitable(result):
            await asyncio.wait_for(result, wait_s)
        elif hasattr(result, 'close'):
            result.close()
    return result


def is_clear(error: Exception) -> bool:
    """Return whether an error is one of our own refusals, not a codec or rclpy error."""
    if isinstance(error, NoAnswerError):
        return error.status is Status.REFUSED and bool(error.reason)
    return type(error) is ValueError and 'codec' not in str(error)


async def attempt(swarm, in_node, name: str, argument: str, text: str) -> bool:
    """Call a method with a text, and return whether it was accepted."""
    check, valid = CASES[name]
    if argument == 'request_id' and text:
        # A repeated id would get the answer of the earlier request.
        text = f'{next(NUMBERS)}{text}'
    annotation = text_arguments(METHODS[name])[argument]
    given = valid | {argument: SHAPES.get(annotation, str)(text)}
    # Bytes and JSON can hold a NUL. Elsewhere, only reading it back shows that it was not cut.
    must_refuse = is_invalid(text) and not check and not re.match('bytes|object', annotation)
    if argument == 'at':
        given |= {'x': None, 'y': None}
    for key, value in given.items():
        if value is NEW or value in (new_task, new_mission):
            given[key] = f'name_{next(NUMBERS)}'
            if value is not NEW:
                await value(swarm, given[key])
    root, *path = name.split('.')
    owner = shared_log(swarm) if root == 'shared' else in_node if '.on_' in name else swarm
    async with AsyncExitStack() as stack:
        try:
            result = reduce(getattr, path, owner)(**given)
            result = await outcome(name, result, stack, WAIT_S if must_refuse else 0.05)
        except Exception as error:
            if not is_clear(error):
                raise
            return False
        status = getattr(getattr(result, 'decision', result), 'status', None)
        if status is Status.REFUSED or (status is None and getattr(result, 'reason', '')):
            assert getattr(result, 'decision', result).reason
            return False
        # Only the calls with a short timeout may end without an answer.
        assert status in (None, Status.DECIDED) or 'timeout' in valid, result
        assert not must_refuse
        if check:
            await check(swarm, SimpleNamespace(**given), result)
    return True


@pytest.mark.seeds
@pytest.mark.parametrize('seed', range(BASE, BASE + TIMES))
def test_text_is_stored_unchanged_or_refused(robot, seed, figure):
    accepted: dict[str, list[bool]] = {name: [] for name in CASES}
    failures = []

    async def record(swarm, in_node, name: str, argument: str, text: str) -> None:
        try:
            async with asyncio.timeout(WAIT_S):
                accepted[name].append(await attempt(swarm, in_node, name, argument, text))
        except Exception as error:  # noqa: BLE001 -- all failures are reported together
            failures.append(f'{name}({argument}={text!a}): {error!a}')

    async def run(in_node) -> None:
        async with SwarmClient.connect(ROBOT) as swarm:
            for name, method in METHODS.items():
                for argument in text_arguments(method):
                    drawn = texts(Random(f'{seed} {name} {argument}'))
                    await asyncio.gather(
                        *(record(swarm, in_node, name, argument, text) for text in drawn)
                    )
                assert (await swarm.put('works', name)).done
                await has_key(swarm, 'works', name)

    with NodeProbe('/') as probe:
        asyncio.run(run(SwarmClient(probe.node, robot=ROBOT)))
    assert not failures, '\n'.join([f'SEED_BASE={seed}', *failures])
    assert robot.alive and 'Traceback' not in robot.output
    # A check that never runs would prove nothing.
    assert [name for name, (check, _) in CASES.items() if check and not any(accepted[name])] == []
    calls = [each for results in accepted.values() for each in results]
    figure(f'{len(calls)} texts through {len(CASES)} client methods: {sum(calls)} accepted')


@pytest.mark.parametrize('argument', ['robot', 'namespace'])
def test_connect_rejects_an_invalid_robot_name(robot, argument):
    async def connect(text: str) -> None:
        async with SwarmClient.connect(**{argument: text}):
            pass

    random = Random(BASE)
    # Truncated at the NUL, the last text would be the robot's name.
    for text in (mixed_text(random), *invalid_texts(random), f'{ROBOT}\0'):
        with pytest.raises(ValueError, match='is not a valid'):
            asyncio.run(connect(text))
