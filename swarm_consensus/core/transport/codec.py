"""
Serialization and deserialization of messages (docs/wire.md).

A message is `[kind, [field, ...]]`, or `[kind, [field, ...], [receiver, ...]]` if it is addressed
to specific robots; a batch is an array of messages. Kinds are explicit numbers whose meaning never
changes. Decoding arbitrary bytes raises only `MalformedError`, and never allocates more than the
bounds allow.

A message of a kind missing from the table comes from a newer release. It is decoded as `Unknown`,
for the receiver to count, so that the rest of its batch is not lost.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Generic, TypeVar, Union

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.transport.errors import EncodeError, MalformedError
from swarm_consensus.core.transport.schema import Limits, SchemaBuilder, bounded, subscript

MessageT = TypeVar('MessageT')
Buffer = Union[bytes, bytearray, memoryview, 'array[int]']

KIND_MAX = 2**16 - 1
_REASON_CHARACTERS_MAX = 200
# Exceptions that a peer's bytes can cause. msgspec errors are ValueErrors only since 0.21.
_MALFORMED = (ValueError, msgspec.MsgspecError, RecursionError, OverflowError)


@value
class BatchItem(Generic[MessageT]):
    """
    One message of a batch, with its kind and receivers.

    :param to: receivers; empty means all robots.
    """

    kind: int
    to: tuple[str, ...]
    message: MessageT


@value
class Unknown:
    """A well-formed message of a kind that this release does not know; its fields are not kept."""

    kind: int
    to: tuple[str, ...] = ()


class Codec(Generic[MessageT]):
    """
    Encodes and decodes the message types of one table.

    :param table: wire kind (0..65535) of each frozen dataclass.
    :param limits: common bounds of fields, batches and receiver lists.
    :raises TypeError: a type has no bounded wire format.
    :raises ValueError: a kind is out of range, or a type appears in the table twice.
    """

    def __init__(self, table: Mapping[int, type[MessageT]], limits: Limits | None = None) -> None:
        self.limits = limits = limits or Limits()
        self.table = dict(table)
        if not self.table:
            raise ValueError('the table of message types is empty')
        builder = SchemaBuilder(limits)
        name = bounded(str, msgspec.Meta(max_length=limits.text_characters_max))
        receivers = bounded(
            subscript(tuple, (name, ...)), msgspec.Meta(max_length=limits.receivers_max)
        )
        self._outgoing: dict[type, tuple[int, Any]] = {}
        self._incoming: dict[type, tuple[int, Callable[[Any], MessageT]]] = {}
        for kind, cls in self.table.items():
            if not 0 <= kind <= KIND_MAX:
                raise ValueError(f'kind {kind} of {cls.__name__} is not in 0..{KIND_MAX}')
            if cls in self._outgoing:
                raise ValueError(f'{cls.__name__} has two kinds: {self._outgoing[cls][0]}, {kind}')
            schema = builder.build(cls)
            labelled = msgspec.defstruct(
                f'{cls.__name__}Item',
                [('body', schema.struct), ('to', receivers, ())],
                tag=kind,
                array_like=True,
                forbid_unknown_fields=True,
                frozen=True,
                gc=False,
            )
            self._outgoing[cls] = (kind, schema.flatten)
            self._incoming[labelled] = (kind, schema.restore)
        one = subscript(Union, tuple(self._incoming))
        length = msgspec.Meta(max_length=limits.batch_messages_max)
        many = bounded(subscript(list, one), length)
        labels = msgspec.defstruct(
            'Labels',
            [
                ('kind', bounded(int, msgspec.Meta(ge=0, le=KIND_MAX))),
                ('body', msgspec.Raw),
                ('to', receivers, ()),
            ],
            array_like=True,
            forbid_unknown_fields=True,
        )
        self._encoder = msgspec.msgpack.Encoder()
        self._one: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(one)
        self._many: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(many)
        self._labels: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(labels)
        self._parts: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(
            bounded(subscript(list, msgspec.Raw), length)
        )

    def encode(self, message: MessageT, to: Sequence[str] = ()) -> bytes:
        """
        Return the bytes of one message.

        The bytes are decoded once as a check: one out-of-bounds field would make every receiver
        drop the whole batch, including its valid messages.

        :param to: receivers; empty means all robots.
        :raises EncodeError: the type has no kind, or a field is out of bounds.
        """
        try:
            kind, flatten = self._outgoing[type(message)]
        except KeyError:
            raise EncodeError(f'{type(message).__name__} has no kind in the table') from None
        try:
            values = flatten(message)
            data = self._encoder.encode((kind, values, to) if to else (kind, values))
            self._one.decode(data)
        except (*_MALFORMED, TypeError, AttributeError) as error:
            raise EncodeError(f'{type(message).__name__}: {_short(error)}') from error
        return data

    def decode(self, data: Buffer) -> MessageT:
        """
        Decode one message produced by `encode`, regardless of its receivers.

        :raises MalformedError: the bytes are invalid.
        """
        try:
            item = self._one.decode(data)
            return self._open(item)
        except _MALFORMED as error:
            raise MalformedError(_short(error)) from error

    def join(self, messages: Sequence[bytes]) -> bytes:
        """
        Join messages produced by `encode` into a batch.

        :raises EncodeError: there are too many messages for one batch.
        """
        if len(messages) > self.limits.batch_messages_max:
            raise EncodeError(
                f'{len(messages)} messages; a batch holds {self.limits.batch_messages_max}'
            )
        return array_header(len(messages)) + b''.join(messages)

    def encode_batch(self, messages: Iterable[MessageT], to: Sequence[str] = ()) -> bytes:
        """Return a batch in which every message has the same receivers."""
        return self.join([self.encode(message, to) for message in messages])

    def decode_batch(self, data: Buffer, receiver: str | None = None) -> tuple[MessageT, ...]:
        """
        Return the messages of a batch in their order.

        All messages are validated; those addressed to other robots are omitted. Unknown kinds are
        returned as `Unknown`.

        :param receiver: the receiving robot; None returns all messages.
        :raises MalformedError: the batch or any of its messages is invalid.
        """
        try:
            items = self._items(data)
            return tuple(
                [
                    self._open(item)
                    for item in items
                    if receiver is None or not item.to or receiver in item.to
                ]
            )
        except _MALFORMED as error:
            raise MalformedError(_short(error)) from error

    def inspect_batch(self, data: Buffer) -> tuple[BatchItem[MessageT], ...]:
        """
        Return every message of a batch with its kind and receivers, for inspection.

        :raises MalformedError: the bytes are invalid.
        """
        try:
            return tuple(
                BatchItem(self._kind(item), item.to, self._open(item)) for item in self._items(data)
            )
        except _MALFORMED as error:
            raise MalformedError(_short(error)) from error

    def _items(self, data: Buffer) -> list[Any]:
        """Return the messages of a batch as structs, or `Unknown`."""
        try:
            items: list[Any] = self._many.decode(data)
        except _MALFORMED as error:
            items = []
            for part in self._parts.decode(data):
                labels = self._labels.decode(part)
                if labels.kind in self.table:
                    try:
                        items.append(self._one.decode(part))
                    except _MALFORMED:
                        # Raise the original error, which names the position in the batch.
                        raise error from None
                else:
                    items.append(Unknown(labels.kind, labels.to))
        return items

    def _kind(self, item: Any) -> int:
        kind: int = item.kind if isinstance(item, Unknown) else self._incoming[type(item)][0]
        return kind

    def _open(self, item: Any) -> MessageT:
        if type(item) is Unknown:
            return item  # type: ignore[return-value]
        try:
            return self._incoming[type(item)][1](item.body)
        except TypeError as error:
            # A __post_init__ may raise this for inconsistent fields.
            raise ValueError(str(error)) from error


def array_header(length: int) -> bytes:
    """Return the MessagePack header of an array, in its shortest form (at most 3 bytes here)."""
    if length < 16:
        return bytes((0x90 | length,))
    if length < 1 << 16:
        return b'\xdc' + length.to_bytes(2, 'big')
    raise EncodeError(f'an array of {length} items is longer than any batch')


def _short(error: Exception) -> str:
    """Return an error's text, truncated because a peer can make it very long."""
    return str(error)[:_REASON_CHARACTERS_MAX]
