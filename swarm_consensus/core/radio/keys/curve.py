"""
Arithmetic for the coin: the prime-order subgroup of Ed25519, and its scalars.

libsodium performs the point operations. A point is 32 bytes as in RFC 8032, 5.1.2; a scalar is an
int in 0..ORDER-1.
"""

from __future__ import annotations

from collections.abc import Sequence
import hashlib

from nacl import bindings
from nacl.exceptions import CryptoError

# The prime order of the group (RFC 8032, 5.1).
ORDER = 2**252 + 27742317777372353535851937790883648493
POINT_BYTES = 32
SCALAR_BYTES = 32

# Maximum attempts to hash to a point; each succeeds with probability 1/2, so this always suffices.
_TRIES_MAX = 256


class NotAPoint(ValueError):
    """The bytes are not a point of the group, or a result is the identity element."""


def scalar_bytes(scalar: int) -> bytes:
    """Return the 32 bytes of a scalar, little-endian."""
    return scalar.to_bytes(SCALAR_BYTES, 'little')


def scalar_from(data: bytes) -> int | None:
    """Decode a scalar, or return None if the encoding is not canonical."""
    if len(data) != SCALAR_BYTES:
        return None
    scalar = int.from_bytes(data, 'little')
    return scalar if scalar < ORDER else None


def wide_scalar(data: bytes) -> int:
    """Reduce 64 uniform bytes to a scalar, with negligible bias."""
    return int.from_bytes(data, 'little') % ORDER


def hash_to_scalar(*parts: bytes) -> int:
    """Hash length-prefixed parts to a scalar with 64-byte BLAKE2b."""
    return wide_scalar(_digest(64, parts))


def hash_to_point(tag: bytes, name: bytes) -> bytes:
    """
    Hash a name to a point whose discrete logarithm is unknown.

    The name is hashed with the counters 0, 1, 2, ... until the result is on the curve; multiplying
    it by eight gives a point of the group. This needs only standard Ed25519 operations. The name is
    public, so the variable timing is harmless.
    """
    for number in range(_TRIES_MAX):
        found = _digest(POINT_BYTES, (tag, name, bytes([number])))
        try:
            for _ in range(3):
                found = bindings.crypto_core_ed25519_add(found, found)
        except CryptoError:
            continue
        if is_point(found):
            return found
    raise AssertionError(f'{_TRIES_MAX} consecutive hashes are not valid curve points')


def is_point(data: bytes) -> bool:
    """Return whether the bytes are a point of the group other than the identity."""
    return len(data) == POINT_BYTES and bindings.crypto_core_ed25519_is_valid_point(data)


def base_times(scalar: int) -> bytes:
    """
    Return the base point times a scalar.

    :raises NotAPoint: the scalar is 0.
    """
    try:
        return bindings.crypto_scalarmult_ed25519_base_noclamp(scalar_bytes(scalar))
    except CryptoError as error:
        raise NotAPoint('the scalar is 0') from error


def times(point: bytes, scalar: int) -> bytes:
    """
    Return a point times a scalar.

    :raises NotAPoint: the bytes are not a point of the group, or the scalar is 0.
    """
    try:
        return bindings.crypto_scalarmult_ed25519_noclamp(scalar_bytes(scalar), point)
    except CryptoError as error:
        raise NotAPoint('the point is not in the group, or the scalar is 0') from error


def add(one: bytes, other: bytes) -> bytes:
    """
    Return the sum of two points.

    :raises NotAPoint: an argument is not a point of the curve.
    """
    try:
        return bindings.crypto_core_ed25519_add(one, other)
    except CryptoError as error:
        raise NotAPoint('the point is not on the curve') from error


def subtract(one: bytes, other: bytes) -> bytes:
    """
    Return the difference of two points.

    :raises NotAPoint: an argument is not a point of the curve.
    """
    try:
        return bindings.crypto_core_ed25519_sub(one, other)
    except CryptoError as error:
        raise NotAPoint('the point is not on the curve') from error


def polynomial(coefficients: Sequence[int], at: int) -> int:
    """Evaluate a polynomial modulo ORDER; the constant coefficient comes first."""
    value = 0
    for coefficient in reversed(coefficients):
        value = (value * at + coefficient) % ORDER
    return value


def lagrange_at_zero(places: Sequence[int]) -> list[int]:
    """
    Return the Lagrange coefficients that interpolate the value at 0.

    :param places: distinct evaluation points, starting at 1; one more than the polynomial's degree.
    """
    weights = []
    for place in places:
        above = 1
        below = 1
        for other in places:
            if other != place:
                above = above * other % ORDER
                below = below * (other - place) % ORDER
        weights.append(above * pow(below, -1, ORDER) % ORDER)
    return weights


def _digest(size: int, parts: Sequence[bytes]) -> bytes:
    state = hashlib.blake2b(digest_size=size)
    for part in parts:
        # The length prefix keeps the boundaries between parts unambiguous.
        state.update(len(part).to_bytes(4, 'big'))
        state.update(part)
    return state.digest()
