"""A method and its asyncio twin look the same to `inspect`, help() and a type checker."""

from __future__ import annotations

from collections.abc import AsyncIterator
import inspect
from pathlib import Path
import re
import subprocess
import sys
from typing import Any, get_args, get_origin, get_type_hints

import pytest
from swarm_testing.client_attributes import attribute_classes

from swarm_consensus.client import AsyncioSwarmClient, SwarmClient
from swarm_consensus.core.client.watches import WatchIterator
from swarm_consensus.core.ros.patches.polling_future import PollingFuture

ROOT = Path(__file__).resolve().parents[4]
PAIRS = [(SwarmClient, AsyncioSwarmClient), *attribute_classes().values()]


def with_twins() -> list[Any]:
    """Return every method that returns a future or a stream, with its twin's class."""
    found = []
    for origin, twin in PAIRS:
        for name, method in inspect.getmembers(origin, inspect.isfunction):
            # The asyncio client finds its robot when its context is entered.
            if name.startswith('_') or name == 'wait_until_found':
                continue
            returned = get_type_hints(method).get('return')
            if get_origin(returned) in (PollingFuture, WatchIterator):
                found.append(pytest.param(method, returned, twin, id=f'{origin.__name__}.{name}'))
    return found


@pytest.mark.parametrize(('method', 'returned', 'owner'), with_twins())
def test_asyncio_method_has_same_signature_and_docstring(
    method: Any, returned: Any, owner: type
) -> None:
    name = method.__name__
    assert hasattr(owner, name), f'{owner.__name__} lacks {name}; see core/client/twins.py'
    twin = getattr(owner, name)
    shown = inspect.signature(twin)
    assert shown.parameters == inspect.signature(method, eval_str=True).parameters
    (value,) = get_args(returned)
    awaited = get_origin(returned) is PollingFuture
    assert inspect.iscoroutinefunction(twin) is awaited
    assert shown.return_annotation == (value if awaited else AsyncIterator[value])
    assert get_type_hints(twin)['return'] == shown.return_annotation
    assert inspect.getdoc(twin) == inspect.getdoc(method)


# The comment on each line names the error that the type checker must report.
PROGRAM = """
from collections.abc import AsyncIterator
from typing import assert_type

from swarm_consensus.client import *


async def ask(client: SwarmClient, twin: AsyncioSwarmClient) -> None:
    assert_type(await client.put('k', 'v', lease=3), KeyChange)
    assert_type(await twin.put('k', 'v', lease=3), KeyChange)
    assert_type(await client.tasks.add('t', 1, 2), TaskOutcome)
    assert_type(await twin.tasks.add('t', 1, 2), TaskOutcome)
    assert_type(twin.key_events('k'), AsyncIterator[KeyEvent])
    await client.put(3, 'v')  # arg-type
    await twin.put(3, 'v')  # arg-type
    await client.put('k')  # call-arg
    await twin.put('k')  # call-arg
    await client.shared.increment('k', by=2)  # call-arg
    await twin.shared.increment('k', by=2)  # call-arg
    await twin.decide('map', on_progress=lambda progress: progress.speed)  # attr-defined
    twin.decisions(7)  # arg-type
"""


@pytest.mark.slow
def test_type_checker_flags_wrong_arguments_of_both_clients(tmp_path: Path) -> None:
    program = tmp_path / 'program.py'
    program.write_text(PROGRAM)
    # Use the options of `make lint` to reuse its cache.
    checked = subprocess.run(
        [sys.executable, '-m', 'mypy', '--strict', '--allow-subclassing-any', str(program)],
        capture_output=True, text=True, cwd=ROOT,
    )  # fmt: skip
    found = re.findall(r'program\.py:(\d+): error: .*\[([\w-]+)\]', checked.stdout)
    wanted = [
        (str(number), line.partition('  # ')[2])
        for number, line in enumerate(PROGRAM.splitlines(), 1)
        if '  # ' in line
    ]
    assert found == wanted, checked.stdout + checked.stderr
