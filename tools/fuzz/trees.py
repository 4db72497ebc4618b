"""Mutation of MessagePack data that changes one value and keeps the rest well-formed."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from random import Random
import sys
from typing import Any

import msgspec

_INTEGERS = (0, 1, 2, 3, -1, 255, 256, 65_535, 65_536, 10**9, 2**31, 2**32, 2**53, 2**62)
_LARGEST = (2**63 - 1, 2**63 - 2, 2**63, 2**64 - 1, -(2**63))
_FLOATS = (0.0, 1.0, -1.0, 5e-324, 1e9, 1e38, 1e300, sys.float_info.max, -sys.float_info.max)
_TEXTS = ('', 'r1', 'r2', 'r3', 'r4', 'guest', 'a/b', '..', '\0', 'x' * 256, '\U0010ffff' * 256)
_ANY: tuple[Any, ...] = (None, True, 0, 1.0, '', b'', [], [[]], {}, float('nan'))


def mutate(data: bytes, random: Random, mutate_bytes: Callable[[bytes], bytes]) -> bytes:
    """Change one value, which may be in MessagePack data within a `bytes` value."""
    with suppress(msgspec.MsgspecError, ValueError, RecursionError, OverflowError):
        root = [msgspec.msgpack.decode(data)]
        if isinstance(root[0], list):
            places = list(_places(root))
            # Nested data counts once for each few bytes, since it holds many values.
            weights = [_weight(holder[key]) for holder, key in places]
            ((holder, key),) = random.choices(places, weights)
            others = [each[place] for each, place in places]
            holder[key] = _changed(holder[key], others, random, mutate_bytes)
            return msgspec.msgpack.encode(root[0])
    return mutate_bytes(data)


def _weight(value: Any) -> int:
    return 1 + min(len(value), 200) // 4 if isinstance(value, bytes) else 1


def _places(holder: Any) -> Iterator[tuple[Any, Any]]:
    for key in holder if isinstance(holder, dict) else range(len(holder)):
        yield holder, key
        if isinstance(holder[key], list | dict):
            yield from _places(holder[key])


def _changed(
    old: Any, others: list[Any], random: Random, mutate_bytes: Callable[[bytes], bytes]
) -> Any:
    if old is None or random.random() < 0.03:
        return random.choice(_ANY)
    if random.random() < 0.1 and not isinstance(old, list | dict):
        return random.choice([each for each in others if type(each) is type(old)])
    match old:
        case bool():
            return not old
        case int():
            near = (old + 1, old - 1, old * 2, random.randrange(130))
            return random.choice(random.choice((near, _INTEGERS, _LARGEST)))
        case float():
            return random.choice(_FLOATS)
        case str() if random.random() < 0.7:
            return random.choice(_TEXTS)
        case str():
            return mutate_bytes(old.encode()).decode(errors='ignore')
        case bytes():
            return mutate(old, random, mutate_bytes) if random.random() < 0.9 else old[:-1]
        case list() if old:
            at = random.randrange(len(old))
            again = old[: at + 1] + old[at:]
            return random.choice((again, again, old[:at] + old[at + 1 :], old[::-1], []))
        case dict() if old:
            dropped = random.choice(list(old))
            return {key: each for key, each in old.items() if key != dropped}
    return [random.choice(_ANY)]
