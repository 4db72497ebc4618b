"""A robot's profile, which holds all that robots compare, and the messages that carry it."""

from __future__ import annotations

import hashlib
from typing import Annotated

import msgspec

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.policy import Policy, kind_problem
from swarm_consensus.core.decide.values.rule_names import rule_problem

PROFILE_BYTES_MAX = 4 << 20
# Fits into the smallest `frame_bytes_max` that a robot may have.
PART_BYTES = 8_000

_DIGEST = Bounds(length_max=8)


@value
class Profile:
    """
    The configuration of one robot, as far as robots compare it.

    :param version: version of the package; '' if unknown, as for `commit`.
    :param settings: the values that must agree, by their key in swarm.yaml.
    :param models: SHA-256 of each model file, by its entry in swarm.yaml.
    :param calibrations: the parameter `model_calibrations`, for `swarm tune`. It may differ.
    """

    version: str = ''
    commit: str = ''
    settings: dict[str, bool | int | float | str | tuple[str | float, ...]] = msgspec.field(
        default_factory=dict
    )
    models: dict[str, str] = msgspec.field(default_factory=dict)
    policies: tuple[Policy, ...] = ()
    calibrations: tuple[str, ...] = ()


@value
class ProfileDigest:
    """
    Announcement of the sender's profile.

    :param profile: digest of the whole profile.
    :param policies: digest of its policies, so that other differences never delay a decision.
    :param reply: whether the sender asks for the receiver's digest.
    """

    profile: Annotated[bytes, _DIGEST]
    policies: Annotated[bytes, _DIGEST]
    reply: bool = False


@value
class ProfileRequest:
    """Request for the receiver's encoded profile, from byte `offset` on."""

    offset: int


@value
class ProfilePart:
    """Part of the sender's encoded profile, which has `size` bytes in all."""

    size: Annotated[int, Bounds(maximum=PROFILE_BYTES_MAX)]
    offset: int
    data: Annotated[bytes, Bounds(length_max=PART_BYTES)]


def encoded(item: Profile | tuple[Policy, ...]) -> bytes:
    """Return the wire form of a profile, or of its policies."""
    return msgspec.msgpack.encode(item, order='deterministic')


def profile_digest(data: bytes) -> bytes:
    """Return the digest of the result of `encoded`."""
    return hashlib.blake2b(data, digest_size=8).digest()


def decoded(data: bytes) -> Profile:
    """
    Return a peer's profile. Unknown fields, which a newer release may add, are skipped.

    :raises ValueError: the profile is invalid, or has a policy that cannot be applied.
    """
    try:
        profile = msgspec.msgpack.decode(data, type=Profile)
    except (msgspec.MsgspecError, RecursionError) as error:
        raise ValueError(str(error)) from None
    for each in profile.policies:
        shortest_ns = min(each.half_life_ns, each.expires_after_ns, each.keep_ns)
        is_in_range = shortest_ns >= 0 and each.quorum >= 1 and 0.0 <= each.correlation <= 1.0
        unsuited = kind_problem(
            labels=each.labels,
            has_numbers=bool(each.numbers),
            level=each.level,
            fusion=each.fusion,
            gossip=each.gossip,
        )
        if rule_problem(each.fusion, each.level) or unsuited or not is_in_range:
            raise ValueError(f'the policy of {each.name!r} is invalid')
    return profile
