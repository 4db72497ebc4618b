"""
Serializes the replicated state to and from snapshot bytes.

    magic 'SWCS' | version, 1 byte | BLAKE2b of the rest, 16 bytes | image in MessagePack

The state adapter defines the image. Once a command of a replicated type has been applied, it is an
array of that image and each such type's number, state and outcomes. That is version 2. Version 3,
from format 18 on, is an array of those bytes and the request ids of clients.

Equal states produce equal bytes: the image order and the encoding are canonical.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
import hashlib
import io
import math
from typing import Annotated, Any, cast

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.images import ImageError, rows_later
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.deduplication import ClientIdsImage
from swarm_consensus.core.log.state.image import (
    OUTCOME_ROWS_MAX,
    AdapterImage,
    AnyImage,
    CoreImage,
    StateImageWithClientIds,
    StateImageWithTypes,
    TypeImage,
)
from swarm_consensus.core.log.state.replicated import ReplicatedState, state_class
from swarm_consensus.core.log.state.replicated_type import OperationOutcome, ReplicatedType
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.stepwise import Encoded, Steps, advance, encode_in_steps


def may_descend_from(newer: AnyImage, older: AnyImage) -> bool:
    """
    Return whether the newer state can descend from the older one; this is a best-effort check.

    Everything that a command stores is tagged with its log index. If the newer state holds an item
    from an entry that the older state has also applied, the older state must hold it too. And
    the newer state must hold the older one's decisions, as far back as its history is complete.
    """
    old = _core_image(older)
    known = set(_indexed_items(older))
    if not all(item in known for item in _indexed_items(newer) if item[0] <= old.index):
        return False
    ledger = _core_image(newer).ledger
    kept = {row[6] for row in ledger.history}
    return all(row[6] in kept for row in old.ledger.history if row[6] >= ledger.history_from)


def _core_image(image: AnyImage) -> CoreImage:
    if isinstance(image, StateImageWithClientIds):
        image = image.state
    if isinstance(image, StateImageWithTypes):
        image = image.state
    return image.core


def _indexed_items(image: AnyImage) -> Iterator[tuple[int, object, object]]:
    """Yield the log index and an identifier for each item that entries left in the state."""
    state = _core_image(image)
    for name, _, _, used_index in state.sessions:
        yield used_index, 'session', name
    for row in (*state.ledger.older, *state.ledger.history):
        yield row[6], row[0], row[7]
    for key, content, _, _, modified_index, _ in state.keyvalue.items:
        yield modified_index, key, content


VERSION = 3
# A state that has applied no request since format 18 has no table of the clients' ids.
_VERSION_WITHOUT_CLIENT_IDS = 2
# The work on a snapshot that one step of a robot's loop does, in the unit of `Steps`.
STEP_WORK = 10_000
_HASHED_BYTES_PER_WORK = 256

_MAGIC = b'SWCS'
_CHECK_BYTES = 16
_HEADER_BYTES = len(_MAGIC) + 1 + _CHECK_BYTES
# Larger than any snapshot that is taken or sent (SNAPSHOT_BYTES_MAX in the settings).
_Part = Annotated[bytes, Bounds(length_max=2**31 - 1)]


@value
class _TypeRow:
    is_large = True

    number: int
    state: _Part
    outcomes: Annotated[tuple[tuple[int, int, _Part], ...], Bounds(length_max=OUTCOME_ROWS_MAX)]


@value
class _ImageWithTypes:
    image: _Part
    types: tuple[_TypeRow, ...]


@value
class _ImageWithClientIds:
    image: _Part
    clients: ClientIdsImage


_ADAPTER_IMAGES = state_class().image_types
_IMAGE_NUMBERS = {kind: number for number, kind in _ADAPTER_IMAGES.items()}
_IMAGES: Codec[Any] = Codec({**_ADAPTER_IMAGES, 3: _ImageWithTypes})
_WITH_CLIENT_IDS: Codec[_ImageWithClientIds] = Codec({4: _ImageWithClientIds})
# Codec for the state and outcomes of each additional type, created on first use.
_CODECS: dict[type[ReplicatedType], Codec[Any]] = {}


class SnapshotError(Exception):
    """This version cannot read the snapshot; the message gives the reason."""


class NewerSnapshotError(SnapshotError):
    """The snapshot is from a newer release."""


def encode_state(state: ReplicatedState) -> bytes:
    """
    Serialize a state as a snapshot.

    :raises EncodeError: a table exceeds its bounds.
    """
    data = advance(encode_state_in_steps(state), math.inf)
    assert data is not None
    return data


def encode_state_in_steps(state: ReplicatedState) -> Steps[bytes]:
    """Like `encode_state`. The first step captures the state, which may then change."""
    image = state.image(rows_later)
    if isinstance(image, StateImageWithClientIds):
        version = VERSION
        inner = yield from _encode_image(image.state, state.types)
        body = yield from encode_in_steps(4, _ImageWithClientIds(_as_part(inner), image.clients))
    else:
        version = _VERSION_WITHOUT_CLIENT_IDS
        body = yield from _encode_image(image, state.types)
    # Unlike a join, the buffer copies in steps, and hands over its bytes without another copy.
    buffer = io.BytesIO()
    buffer.seek(_HEADER_BYTES)
    check = hashlib.blake2b(digest_size=_CHECK_BYTES)
    for piece in body:
        buffer.write(piece)
        check.update(piece)
        yield 1 + len(piece) // _HASHED_BYTES_PER_WORK
    buffer.seek(0)
    buffer.write(_MAGIC + bytes((version,)) + check.digest())
    return buffer.getvalue()


def restore_state(state: ReplicatedState, data: bytes) -> None:
    """
    Restore a state from a snapshot; on failure the state is unchanged.

    :raises SnapshotError: if the data is corrupt, from a newer version, or not a snapshot.
    """
    _restore_image(state, _decode_snapshot(data, state.types))


def _restore_image(state: ReplicatedState, image: AnyImage) -> None:
    try:
        state.restore(image)
    except ImageError as error:
        raise SnapshotError(f'the snapshot is intact, but its state is invalid: {error}') from error


def is_continuation(data: bytes, index: int, state: ReplicatedState) -> bool:
    """
    Return whether a snapshot can be a continuation of the log that produced `state`.

    :param index: the last entry that the snapshot is said to cover.
    :param state: a copy, which is overwritten to validate the snapshot.
    :raises SnapshotError: see `restore_state`; or the snapshot is of another index.
    """
    newer = _decode_snapshot(data, state.types)
    older = state.image()
    _restore_image(state, newer)
    if state.index != index:
        raise SnapshotError(f'the snapshot of entry {index} has the state of entry {state.index}')
    return may_descend_from(newer, older)


def _codec_of(kind: type[ReplicatedType]) -> Codec[Any]:
    if kind not in _CODECS:
        _CODECS[kind] = Codec({1: kind.image, 2: kind.outcome})
    return _CODECS[kind]


def _encode_image(
    image: AdapterImage | StateImageWithTypes, types: Mapping[int, type[ReplicatedType]]
) -> Steps[Encoded]:
    if not isinstance(image, StateImageWithTypes):
        return (yield from encode_in_steps(_IMAGE_NUMBERS[type(image)], image))
    rows = []
    for type_image in image.types:
        row = yield from _type_row(type_image, _codec_of(types[type_image.number]))
        rows.append(row)
    inner = yield from _encode_image(image.state, types)
    return (yield from encode_in_steps(3, _ImageWithTypes(_as_part(inner), tuple(rows))))


def _type_row(image: TypeImage, codec: Codec[Any]) -> Steps[_TypeRow]:
    state = Encoded() if image.image is None else (yield from encode_in_steps(1, image.image))
    outcomes = rows_later(lambda placed: (*placed[:2], codec.encode(placed[2])), image.outcomes)
    return _TypeRow(image.number, _as_part(state), outcomes)


def _as_part(pieces: Encoded) -> bytes:
    """Let pieces stand for the bytes of a field, which only `encode_in_steps` may read."""
    return cast('bytes', pieces)


def _decode_types(
    image: Any, types: Mapping[int, type[ReplicatedType]]
) -> AdapterImage | StateImageWithTypes:
    """
    Decode the nested parts of a snapshot's image.

    :raises MalformedError: if a part is malformed.
    :raises SnapshotError: if the image contains an unknown type.
    """
    if not isinstance(image, _ImageWithTypes):
        opened: AdapterImage = image
        return opened
    type_images = []
    for row in image.types:
        if row.number not in types:
            raise NewerSnapshotError(
                f'the snapshot has state of a type {row.number} that this release does not know; '
                'update this robot to the release of the others'
            )
        decode = _codec_of(types[row.number]).decode
        outcomes: list[tuple[int, int, OperationOutcome]] = [
            (place, sequence, decode(data)) for place, sequence, data in row.outcomes
        ]
        state = decode(row.state) if row.state else None
        type_images.append(TypeImage(row.number, state, tuple(outcomes)))
    return StateImageWithTypes(_IMAGES.decode(image.image), tuple(type_images))


def _decode_snapshot(data: bytes, types: Mapping[int, type[ReplicatedType]]) -> AnyImage:
    if len(data) < _HEADER_BYTES or data[: len(_MAGIC)] != _MAGIC:
        raise SnapshotError(f'{len(data)} bytes are not a snapshot of the replicated state')
    version = data[len(_MAGIC)]
    if version not in (_VERSION_WITHOUT_CLIENT_IDS, VERSION):
        raise NewerSnapshotError(
            f'a snapshot of version {version}, this robot reads version {VERSION}; update it to '
            'the version of the other robots'
        )
    body = memoryview(data)[_HEADER_BYTES:]
    if _checksum(body) != data[len(_MAGIC) + 1 : _HEADER_BYTES]:
        raise SnapshotError(f'the snapshot of {len(data)} bytes is damaged: its checksum is wrong')
    try:
        if version == _VERSION_WITHOUT_CLIENT_IDS:
            return _decode_types(_IMAGES.decode(body), types)
        whole = _WITH_CLIENT_IDS.decode(body)
        return StateImageWithClientIds(
            _decode_types(_IMAGES.decode(whole.image), types), whole.clients
        )
    except MalformedError as error:
        raise SnapshotError(f'the snapshot is intact, but its state is invalid: {error}') from error


def _checksum(body: bytes | memoryview) -> bytes:
    return hashlib.blake2b(body, digest_size=_CHECK_BYTES).digest()
