"""Tests that encoding in steps gives the bytes and the errors of the codec."""

from __future__ import annotations

import math
from typing import Annotated

import pytest

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.core.radio.wire.stepwise import Encoded, advance, encode_in_steps


@value
class Row:
    numbers: Annotated[tuple[int, ...], Bounds(length_max=65_536)]

    @property
    def is_large(self) -> bool:
        return len(self.numbers) > 1


@value
class Table:
    rows: Annotated[tuple[Row, ...], Bounds(length_max=3)]
    data: bytes = b''


@pytest.mark.parametrize('size', [0, 15, 16, 255, 256, 65_535, 65_536])
def test_bytes_equal_those_of_the_codec(size: int) -> None:
    rows = (Row((1,)), Row(tuple(range(size))), Row((2,)))
    pieces = advance(encode_in_steps(7, Table(rows, Encoded([bytes(size)]))), math.inf)
    assert b''.join(pieces) == Codec({7: Table}).encode(Table(rows, bytes(size)))


def test_large_row_takes_many_small_steps() -> None:
    work = list(encode_in_steps(7, Table((Row(tuple(range(10_000))),))))
    assert max(work) < sum(work) / 10


@pytest.mark.parametrize('rows', [(Row(()),) * 4, (Row((-1,)),), (Row((1, 2**64)),)])
def test_value_out_of_bounds_is_refused(rows: tuple[Row, ...]) -> None:
    with pytest.raises(EncodeError):
        advance(encode_in_steps(7, Table(rows)), math.inf)
