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
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from pkgutil import resolve_name
import threading
from typing import Any, Generic, TypeVar, Union

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError
from swarm_consensus.core.radio.wire.schema import Limits, SchemaBuilder, bounded, subscript

MessageT = TypeVar('MessageT')
Buffer = Union[bytes, bytearray, memoryview, 'array[int]']

KIND_MAX = 2**16 - 1
_REASON_CHARACTERS_MAX = 200
# Exceptions that a peer's bytes can cause. msgspec errors are ValueErrors only since 0.21.
_MALFORMED = (ValueError, msgspec.MsgspecError, RecursionError, OverflowError)

# Features keep their codecs in module constants, so a recording cannot pass in its own.
_TAP: ContextVar[Callable[[bytes], bytes] | None] = ContextVar('tap', default=None)


@contextmanager
def tapped_encoding(tap: Callable[[bytes], bytes]) -> Iterator[None]:
    """Pass each message that this thread encodes through `tap`, to record or replay it."""
    token = _TAP.set(tap)
    try:
        yield
    finally:
        _TAP.reset(token)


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

    :param table: wire kind (0..65535) of each frozen dataclass. A class given as 'module:Name' is
        imported when the first message of that module is encoded or decoded.
    :param limits: common bounds of fields, batches and receiver lists.
    :raises TypeError: a type has no bounded wire format.
    :raises ValueError: a kind is out of range, or a type appears in the table twice.
    """

    def __init__(
        self, table: Mapping[int, type[MessageT] | str], limits: Limits | None = None
    ) -> None:
        limits = limits or Limits()
        self.limits = limits
        if not table:
            raise ValueError('the table of message types is empty')
        kinds: dict[str, int] = {}
        for kind, cls in table.items():
            reference = cls if isinstance(cls, str) else reference_to(cls)
            name = reference.rpartition(':')[2]
            if not 0 <= kind <= KIND_MAX:
                raise ValueError(f'kind {kind} of {name} is not in 0..{KIND_MAX}')
            if kinds.setdefault(reference, kind) != kind:
                raise ValueError(f'{name} has two kinds: {kinds[reference]}, {kind}')
        self._builder = SchemaBuilder(limits)
        robot = bounded(str, msgspec.Meta(max_length=limits.text_characters_max))
        self._receivers = bounded(
            subscript(tuple, (robot, ...)), msgspec.Meta(max_length=limits.receivers_max)
        )
        self._length = msgspec.Meta(max_length=limits.batch_messages_max)
        labels = msgspec.defstruct(
            'Labels',
            [
                ('kind', bounded(int, msgspec.Meta(ge=0, le=KIND_MAX))),
                ('body', msgspec.Raw),
                ('to', self._receivers, ()),
            ],
            array_like=True,
            forbid_unknown_fields=True,
        )
        self._encoder = msgspec.msgpack.Encoder()
        self._labels: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(labels)
        self._parts: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(
            bounded(subscript(list, msgspec.Raw), self._length)
        )
        self._types: dict[int, type[MessageT]] = {}
        self._outgoing: dict[type, tuple[int, Any]] = {}
        self._incoming: dict[type, tuple[int, Callable[[Any], MessageT]]] = {}
        self._deferred = {kind: cls for kind, cls in table.items() if isinstance(cls, str)}
        self._lock = threading.Lock()
        loaded = {kind: cls for kind, cls in table.items() if not isinstance(cls, str)}
        if not loaded:
            raise ValueError('the table of message types has no class')
        self._add(loaded)

    @property
    def table(self) -> dict[int, type[MessageT]]:
        """Return the class of each kind; this imports all of them."""
        for kind in self._deferred:
            self._load(kind)
        return dict(self._types)

    def _load(self, kind: int) -> None:
        """Import a deferred kind, together with the other kinds of its module."""
        if kind in self._types:
            return
        module = self._deferred[kind].partition(':')[0]
        classes = {
            each: resolve_name(reference)
            for each, reference in self._deferred.items()
            if reference.startswith(f'{module}:')
        }
        with self._lock:
            if kind not in self._types:
                self._add(classes)

    def _add(self, table: Mapping[int, type[MessageT]]) -> None:
        outgoing = {}
        for kind, cls in table.items():
            schema = self._builder.build(cls)
            labelled = msgspec.defstruct(
                f'{cls.__name__}Item',
                [('body', schema.struct), ('to', self._receivers, ())],
                tag=kind,
                array_like=True,
                forbid_unknown_fields=True,
                frozen=True,
                gc=False,
            )
            outgoing[cls] = (kind, schema.flatten)
            self._incoming[labelled] = (kind, schema.restore)
        one = subscript(Union, tuple(self._incoming))
        self._one: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(one)
        self._many: msgspec.msgpack.Decoder[Any] = msgspec.msgpack.Decoder(
            bounded(subscript(list, one), self._length)
        )
        # Last, so that another thread finds a kind only when the decoders know it.
        self._outgoing.update(outgoing)
        self._types.update(table)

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
            kind, flatten = self._first_outgoing(type(message))
        try:
            values = flatten(message)
            data = self._encoder.encode((kind, values, to) if to else (kind, values))
            self._one.decode(data)
        except (*_MALFORMED, TypeError, AttributeError) as error:
            raise EncodeError(
                f'{type(message).__name__}: {_truncated_error(error, message)}'
            ) from error
        tap = _TAP.get()
        return data if tap is None else tap(data)

    def _first_outgoing(self, cls: type) -> tuple[int, Any]:
        for kind, reference in self._deferred.items():
            if reference == reference_to(cls):
                self._load(kind)
        if cls not in self._outgoing:
            raise EncodeError(f'{cls.__name__} has no kind in the table') from None
        return self._outgoing[cls]

    def decode(self, data: Buffer) -> MessageT:
        """
        Decode one message produced by `encode`, regardless of its receivers.

        :raises MalformedError: the bytes are invalid.
        """
        try:
            try:
                item = self._one.decode(data)
            except _MALFORMED:
                if not self._load_kinds((data,)):
                    raise
                item = self._one.decode(data)
            return self._to_message(item)
        except _MALFORMED as error:
            raise MalformedError(_truncated_error(error)) from error

    def join(self, messages: Sequence[bytes]) -> bytes:
        """
        Join messages produced by `encode` into a batch.

        :raises EncodeError: there are too many messages for one batch.
        """
        if len(messages) > self.limits.batch_messages_max:
            raise EncodeError(
                f'{len(messages)} messages; the batch limit is {self.limits.batch_messages_max}'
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
            items = self._decode_items(data)
            return tuple(
                [
                    self._to_message(item)
                    for item in items
                    if receiver is None or not item.to or receiver in item.to
                ]
            )
        except _MALFORMED as error:
            raise MalformedError(_truncated_error(error)) from error

    def inspect_batch(self, data: Buffer) -> tuple[BatchItem[MessageT], ...]:
        """
        Return every message of a batch with its kind and receivers, for inspection.

        :raises MalformedError: the bytes are invalid.
        """
        try:
            return tuple(
                BatchItem(self._kind(item), item.to, self._to_message(item))
                for item in self._decode_items(data)
            )
        except _MALFORMED as error:
            raise MalformedError(_truncated_error(error)) from error

    def _decode_items(self, data: Buffer) -> list[Any]:
        """Return the messages of a batch as structs, or `Unknown`."""
        many = self._many
        try:
            items: list[Any] = many.decode(data)
        except _MALFORMED as error:
            parts = self._parts.decode(data)
            self._load_kinds(parts)
            if self._many is not many:
                return self._decode_items(data)
            items = []
            for part in parts:
                labels = self._labels.decode(part)
                if labels.kind in self._types:
                    try:
                        items.append(self._one.decode(part))
                    except _MALFORMED:
                        # Raise the original error, which names the position in the batch.
                        raise error from None
                else:
                    items.append(Unknown(labels.kind, labels.to))
        return items

    def _load_kinds(self, messages: Iterable[Buffer]) -> bool:
        """Import the deferred kinds among encoded messages, and return whether there were any."""
        try:
            kinds = self._deferred.keys() & [self._labels.decode(each).kind for each in messages]
        except _MALFORMED:
            # The caller reports the message as malformed.
            return False
        for kind in kinds:
            self._load(kind)
        return bool(kinds)

    def _kind(self, item: Any) -> int:
        kind: int = item.kind if isinstance(item, Unknown) else self._incoming[type(item)][0]
        return kind

    def _to_message(self, item: Any) -> MessageT:
        if type(item) is Unknown:
            return item  # type: ignore[return-value]
        try:
            _, restore = self._incoming[type(item)]
            return restore(item.body)
        except TypeError as error:
            # A __post_init__ may raise this for inconsistent fields.
            raise ValueError(str(error)) from error


def reference_to(cls: type) -> str:
    """Return the 'module:Name' of a class."""
    return f'{cls.__module__}:{cls.__name__}'


def array_header(length: int) -> bytes:
    """Return the MessagePack header of an array, in its shortest form (at most 3 bytes here)."""
    if length < 16:
        return bytes((0x90 | length,))
    if length < 1 << 16:
        return b'\xdc' + length.to_bytes(2, 'big')
    raise EncodeError(f'an array of {length} items is longer than any batch')


def _truncated_error(error: Exception, message: object = None) -> str:
    """Return an error's text, truncated because a peer can make it very long."""
    # Only errors need this, and a client loads as little as it can.
    from swarm_consensus.core.radio.wire.field_paths import readable

    return readable(error, message)[:_REASON_CHARACTERS_MAX]
