"""
Serialization of object map pages (docs/wire.md, "Map of objects").

Pages use kind 1 unless a coordinate exceeds 32 bits.
"""

from __future__ import annotations

from contextlib import suppress

from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.mapping.objects.map.pages import MapPage, is_wide

# Page body kinds: 32-bit coordinates and wider coordinates.
PAGE_KIND = 1
WIDE_PAGE_KIND = 2
_NARROW: Codec[MapPage] = Codec({PAGE_KIND: MapPage})
_WIDE: Codec[MapPage] = Codec({WIDE_PAGE_KIND: MapPage})


def encode_page(page: MapPage) -> bytes:
    """Encode a page as an item body."""
    return (_WIDE if is_wide(page) else _NARROW).encode(page)


def decode_page(body: bytes) -> MapPage:
    """
    Decode a page from an item body.

    :raises MalformedError: the body is invalid.
    """
    with suppress(MalformedError):
        return _WIDE.decode(body)
    page = _NARROW.decode(body)
    if is_wide(page):
        raise MalformedError(f'a page of kind {PAGE_KIND} has a coordinate beyond 32 bits')
    return page
