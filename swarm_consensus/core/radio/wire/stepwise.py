"""
Encodes a large message in small steps, to the same bytes as `Codec.encode`.

A step is a bounded amount of work and not of time, so a simulation or a replay takes the same ones.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from dataclasses import fields, is_dataclass
from functools import cache
from typing import Annotated, Any, TypeVar, get_args, get_origin, get_type_hints

import msgspec

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.core.radio.wire.schema import Limits, SchemaBuilder

ResultT = TypeVar('ResultT')
# Yields the work done since the last yield; a unit takes about 1 us on a desktop CPU.
Steps = Generator[int, None, ResultT]

_ROW_WORK = 2
_BYTES_PER_WORK = 32
_SLICE_WORK = 1_000
_LIMITS = Limits()
_BUILDER = SchemaBuilder(_LIMITS)
_pack = msgspec.msgpack.encode


class Encoded(list[bytes]):
    """The pieces of an encoded message. It may take the place of a `bytes` field in another."""

    @property
    def size(self) -> int:
        """The number of bytes."""
        return sum(map(len, self))


_Writer = Callable[[Any, Encoded], Steps[None]]


def encode_in_steps(kind: int, message: object) -> Steps[Encoded]:
    """
    Encode a message; a tuple in it may be any iterable with a length.

    An item of a tuple is encoded in one piece, unless it has a true attribute `is_large`.

    :raises EncodeError: a field is out of bounds.
    """
    pieces = Encoded([_array_header(2), _pack(kind)])
    hint: Any = type(message)
    try:
        yield from _writer(hint)(message, pieces)
    except (ValueError, OverflowError, msgspec.MsgspecError) as error:
        raise EncodeError(f'{hint.__name__}: {error}') from error
    return pieces


def advance(steps: Steps[ResultT], work_max: float) -> ResultT | None:
    """Take steps until they amount to `work_max`; return the result, or None if more remain."""
    work = 0
    try:
        while work < work_max:
            work += next(steps)
    except StopIteration as end:
        result: ResultT = end.value
        return result
    return None


@cache
def _writer(hint: Any) -> _Writer:
    if isinstance(hint, type) and is_dataclass(hint):
        hints = get_type_hints(hint, include_extras=True)
        if not any(_bounds(each).omit_zero for each in hints.values()):
            return _fields_writer({each.name: _writer(hints[each.name]) for each in fields(hint)})
    plain = get_args(hint)[0] if get_origin(hint) is Annotated else hint
    if get_args(plain)[1:] == (...,):
        return _rows_writer(get_args(plain)[0], _bounds(hint).length_max or _LIMITS.items_max)
    return _value_writer(hint)


def _fields_writer(writers: dict[str, _Writer]) -> _Writer:
    def write(message: Any, pieces: Encoded) -> Steps[None]:
        pieces.append(_array_header(len(writers)))
        for name, writer in writers.items():
            yield from writer(getattr(message, name), pieces)

    return write


def _rows_writer(hint: Any, rows_max: int) -> _Writer:
    write_nested = _writer(hint) if hasattr(hint, 'is_large') else None
    wire, flatten = _BUILDER.column(hint)
    check = msgspec.msgpack.Decoder(wire).decode

    def write(rows: Any, pieces: Encoded) -> Steps[None]:
        if len(rows) > rows_max:
            raise ValueError(f'too many rows: {len(rows)}, the limit is {rows_max}')
        pieces.append(_array_header(len(rows)))
        piece = bytearray()
        work = 0
        for row in rows:
            if write_nested is not None and row.is_large:
                pieces.append(bytes(piece))
                piece.clear()
                yield from write_nested(row, pieces)
                continue
            data = _pack(row if flatten is None else flatten(row))
            check(data)
            piece += data
            work += _ROW_WORK + len(data) // _BYTES_PER_WORK
            if work >= _SLICE_WORK:
                pieces.append(bytes(piece))
                piece.clear()
                yield work
                work = 0
        pieces.append(bytes(piece))
        yield work

    return write


def _value_writer(hint: Any) -> _Writer:
    wire, flatten = _BUILDER.column(hint)
    check = msgspec.msgpack.Decoder(wire).decode

    def write(content: Any, pieces: Encoded) -> Steps[None]:
        if type(content) is Encoded:
            pieces.append(_bytes_header(content.size))
            pieces.extend(content)
        else:
            pieces.append(_pack(content if flatten is None else flatten(content)))
            check(pieces[-1])
        yield _ROW_WORK

    return write


def _bounds(hint: Any) -> Bounds:
    return next((each for each in reversed(get_args(hint)) if isinstance(each, Bounds)), Bounds())


def _array_header(length: int) -> bytes:
    if length < 16:
        return bytes((0x90 | length,))
    return b'\xdc' + length.to_bytes(2) if length < 1 << 16 else b'\xdd' + length.to_bytes(4)


def _bytes_header(size: int) -> bytes:
    if size < 1 << 8:
        return b'\xc4' + size.to_bytes(1)
    return b'\xc5' + size.to_bytes(2) if size < 1 << 16 else b'\xc6' + size.to_bytes(4)
