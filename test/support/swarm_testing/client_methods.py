"""All methods of the client, with example arguments that follow from their annotations."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, is_dataclass
from enum import EnumType
from functools import partial
import inspect
from types import UnionType
from typing import Any, Union, get_args, get_origin, get_type_hints
from unittest.mock import MagicMock

from swarm_consensus.client.reference import method_groups
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.methods import ClientMethods


def public_methods(kind: type) -> dict[str, Any]:
    functions = inspect.getmembers(kind, inspect.isfunction)
    return {name: method for name, method in functions if name == '__call__' or name[0] != '_'}


# The class and the function of each method, by a name such as `swarm.tasks.add`.
ALL_METHODS = {
    f'{owner}.{name}': (group, method)
    for _, owner, group in method_groups()
    for name, method in public_methods(group).items()
}


def example_arguments(function: Any, text: object = 'example') -> dict[str, Any]:
    """Return a value for each required argument; `text` is that of strings."""
    types = get_type_hints(function)
    return {
        name: _example(types[name], text)
        for name, parameter in inspect.signature(function).parameters.items()
        if name != 'self' and parameter.default is parameter.empty
        if parameter.kind not in (parameter.VAR_KEYWORD, parameter.VAR_POSITIONAL)
    }


def _example(annotation: Any, text: object = 'example') -> Any:
    kind = get_origin(annotation) or annotation
    parts = [part for part in get_args(annotation) if part is not ...]
    if kind in (Union, UnionType):
        return _example(str if str in parts else parts[0], text)
    if kind in (Sequence, Iterable, list, tuple):
        return tuple(map(_example, parts))
    if isinstance(kind, EnumType):
        return next(iter(kind))
    if is_dataclass(kind):
        return kind(**example_arguments(kind))
    examples = {bool: True, int: 1, float: 1.0, bytes: b'1', Mapping: {}, dict: {}, Callable: id}
    return examples.get(kind, text)


@dataclass(frozen=True)
class RecordedRequest:
    """A request of a client method; `request_ids` are those of two attempts."""

    retry: Resend
    request_ids: tuple[str, ...]
    can_use_channel: bool


def recorded_requests(name: str) -> list[RecordedRequest]:
    """Call a method without a robot, and return the service requests that it makes at once."""
    group, method = ALL_METHODS[name]
    # The other methods watch topics, publish, or wrap requests.
    if not issubclass(group, ClientMethods) or 'timeout' not in method.__annotations__:
        return []
    connection = MagicMock()
    connection.robots.can_fail_over = False
    connection.request_id.side_effect = lambda given='': str(connection.request_id.call_count)
    connection.loop.spawn = lambda coroutine: coroutine.close()
    connection.read = partial(RobotConnection.read, connection)
    connection.change = partial(RobotConnection.change, connection)
    method(group(connection), **example_arguments(method))
    requests = []
    for (_, _, message), options in connection.ask.call_args_list:
        attempts = [message() if callable(message) else message for _ in range(2)]
        ids = tuple(getattr(attempt, 'request_id', '') for attempt in attempts)
        requests.append(RecordedRequest(options['retry'], ids, options.get('value') is not None))
    return requests
