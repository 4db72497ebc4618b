"""Tests of union fields, encoded as the kind number followed by the dataclass's fields."""

from __future__ import annotations

from typing import Annotated

import msgspec
import pytest

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError


@value
class Walk:
    steps: int


@value
class Talk:
    words: Annotated[str, Bounds(length_max=3)]
    loud: bool


@value
class Rest:
    pass


@value
class Day:
    first: Annotated[Walk | Talk, Kinds(((1, Walk), (7, Talk)))]
    rest: tuple[Annotated[Walk | Talk | Rest, Kinds(((1, Walk), (7, Talk), (9, Rest)))], ...]


CODEC: Codec[Day] = Codec({1: Day})
DAY = Day(Talk('abc', True), (Walk(3), Rest(), Talk('', False)))


def test_union_fields_round_trip_in_documented_encoding() -> None:
    data = CODEC.encode(DAY)
    assert CODEC.decode(data) == DAY
    assert msgspec.msgpack.decode(data) == [1, [[7, 'abc', True], [[1, 3], [9], [7, '', False]]]]


def test_unknown_union_kind_fails_encode_and_decode() -> None:
    with pytest.raises(EncodeError, match='not one of its kinds'):
        CODEC.encode(Day(Rest(), ()))  # type: ignore[arg-type]
    with pytest.raises(EncodeError):
        CODEC.encode(Day(Talk('long', True), ()))
    for first in ([2, 3], [1, 3, 4], [1], 3, [], [7, 'long', True]):
        with pytest.raises(MalformedError):
            CODEC.decode(msgspec.msgpack.encode([1, [first, []]]))


@value
class Lacks:
    one: Annotated[Walk | Talk, Kinds(((1, Walk),))]


@value
class Twice:
    one: Annotated[Walk | Talk, Kinds(((1, Walk), (1, Talk)))]


@pytest.mark.parametrize(
    ('cls', 'reason'), [(Lacks, 'are not the dataclasses'), (Twice, 'appears twice')]
)
def test_kind_table_that_mismatches_union_type_is_rejected(cls: type, reason: str) -> None:
    with pytest.raises(TypeError, match=reason):
        Codec({1: cls})
