"""Canonical JSON encoding of inputs and results, so that equal values have equal bytes."""

from __future__ import annotations

import json

from swarm_consensus.features.fleet.missions.protocol.bounds import PAYLOAD_BYTES_MAX


def pack(value: object, what: str) -> bytes:
    """
    Serialize a value.

    :param what: description of the value for error messages.
    :raises TypeError: the value is not JSON-serializable.
    :raises ValueError: the value is not finite, circular or too large.
    """
    try:
        text = json.dumps(
            value, ensure_ascii=False, allow_nan=False, sort_keys=True, separators=(',', ':')
        )
        data = text.encode()
    except TypeError as error:
        raise TypeError(f'{what} cannot be written as JSON: {error}') from None
    except (ValueError, RecursionError) as error:
        raise ValueError(f'{what} cannot be written as JSON: {error}') from None
    if len(data) > PAYLOAD_BYTES_MAX:
        raise ValueError(
            f'{what} has {len(data)} bytes as JSON, {PAYLOAD_BYTES_MAX} are allowed; keep large '
            'data elsewhere, and pass its name'
        )
    return data


def unpack(data: bytes, what: str) -> object:
    """
    Deserialize a value.

    :raises ValueError: the data is not valid JSON.
    """
    try:
        value: object = json.loads(data)
    except (ValueError, RecursionError) as error:
        raise ValueError(f'{what} is no JSON: {error}') from None
    return value
