"""
Type annotations that constrain the values of message fields.

A field is declared as `Annotated[int, SIGNED]` or `Annotated[str, Bounds(length_max=4096)]` if the
transport's default bounds do not fit, and as `Annotated[A | B, Kinds(...)]` if it holds one of
several dataclasses. Protocols and decisions declare these annotations; only the transport's codec
reads them.
"""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.values import value

# Size of a command, excluding its value: names, ids and voters.
COMMAND_OVERHEAD_BYTES = 8_000
# Default bound of a str.
TEXT_CHARACTERS_MAX = 256


@value
class Bounds:
    """
    Bounds of one field; None keeps the default bound of its type.

    :param minimum: smallest number allowed.
    :param maximum: largest number allowed.
    :param length_max: maximum number of characters in a str, bytes in a bytes, or items in a tuple.
    :param allow_nul: whether a str may contain a NUL.
    :param omit_zero: for a last field that a later format has added: its default, which is 0,
        None or empty, is not encoded.
    """

    minimum: int | None = None
    maximum: int | None = None
    length_max: int | None = None
    allow_nul: bool | None = None
    omit_zero: bool = False


@value
class Kinds:
    """
    Type tags for the dataclasses that a field may hold, encoded before their fields.

    Tags are sent and stored, so their meaning must never change.

    :param table: (tag, dataclass) pairs; tags and dataclasses must be unique.
    """

    table: tuple[tuple[int, type], ...]


SIGNED = Bounds(minimum=-(2**63), maximum=2**63 - 1)
UNSIGNED_64 = Bounds(minimum=0, maximum=2**64 - 1)
Uint32 = Annotated[int, Bounds(maximum=2**32 - 1)]
