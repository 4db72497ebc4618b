"""A robot's profile, which holds all that robots compare, and the messages that carry it."""

from __future__ import annotations

import hashlib
from typing import Annotated

import msgspec

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import fields_of, replace, value
from swarm_consensus.core.decisions.policy import Policy, kind_problem
from swarm_consensus.core.decisions.rule_names import rule_problem
from swarm_consensus.core.decisions.types import Level

PROFILE_FORMAT = 17
PROFILE_BYTES_MAX = 4 << 20
# Fits into the smallest `frame_bytes_max` that a robot may have.
PART_BYTES = 8_000

# Keys of a subject that release 0.5.0 lacks, and their fields. They are left out while they are 0,
# so that the same swarm.yaml has the same digests in all releases.
_OPTIONAL_KEYS = {
    'expires_after': 'expires_after_ns',
    'keep': 'keep_ns',
    'correlation': 'correlation',
}
_OPTIONAL_LISTS = ('numbers', 'tolerance', 'angles')
# An older release would skip `correlation`, and compute another outcome at the level AGREED. It
# takes this name for a user's rule that it lacks, and waits for the outcome of its peers instead.
_CORRELATED_RULE = 'swarm_consensus:correlated_log_linear'

_DIGEST = Bounds(length_max=8)


@value
class Profile:
    """
    The configuration of one robot, as far as robots compare it.

    :param version: version of the package; '' if unknown, as for `commit`.
    :param settings: the values that must agree, by their key in swarm.yaml.
    :param models: SHA-256 of each model file, by its entry in swarm.yaml.
    :param later_policies: on the wire only, the policies that release 0.5.0 cannot have. It skips
        this field, whereas it would reject a whole profile with one of them in `policies`.
    """

    version: str = ''
    commit: str = ''
    settings: dict[str, bool | int | float | str | tuple[str | float, ...]] = msgspec.field(
        default_factory=dict
    )
    models: dict[str, str] = msgspec.field(default_factory=dict)
    policies: tuple[Policy, ...] = ()
    later_policies: tuple[Policy, ...] = ()

    @property
    def implied_settings(self) -> dict[str, float | tuple[()]]:
        """Return the values that hold for the keys that `settings` may leave out."""
        defaults: dict[str, float | tuple[()]] = dict.fromkeys(_OPTIONAL_KEYS, 0.0)
        defaults |= dict.fromkeys(_OPTIONAL_LISTS, ())
        return {
            f'subjects.{policy.name}.{key}': default
            for policy in self.policies
            for key, default in defaults.items()
        }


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
    if not isinstance(item, Profile):
        return msgspec.msgpack.encode([_wire_fields(policy) for policy in item])
    implied = item.implied_settings
    settings = {key: given for key, given in item.settings.items() if given != implied.get(key)}
    earlier = tuple(policy for policy in item.policies if not policy.needs_live_format)
    later = tuple(policy for policy in item.policies if policy.needs_live_format)
    # Encoded apart, because the deterministic order would sort the fields of each policy.
    fields = fields_of(item) | {'settings': settings, 'policies': msgspec.Raw(encoded(earlier))}
    if later:
        fields['later_policies'] = msgspec.Raw(encoded(later))
    else:
        del fields['later_policies']
    # That order would also sort the fields of the profile, which are in that of their declaration.
    parts = {
        name: msgspec.Raw(msgspec.msgpack.encode(field, order='deterministic'))
        for name, field in fields.items()
    }
    return msgspec.msgpack.encode(parts)


def _wire_fields(policy: Policy) -> dict[str, object]:
    fields = fields_of(policy)
    for name in (*_OPTIONAL_KEYS.values(), 'numbers'):
        if not fields[name]:
            del fields[name]
    if policy.level is Level.AGREED and policy.is_correlated:
        fields['fusion'] = _CORRELATED_RULE
    return fields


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
    announced = sorted((*profile.policies, *profile.later_policies), key=lambda each: each.name)
    for each in announced:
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
    policies = tuple(
        replace(policy, fusion='log_linear') if policy.fusion == _CORRELATED_RULE else policy
        for policy in announced
    )
    return replace(profile, policies=policies, later_policies=())
