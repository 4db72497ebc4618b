"""
The public keys that count in a swarm, each with a name and a role.

A keyring starts with the members that the files name. features/admin/access/ then admits and
revokes keys while the swarm runs. One thread changes a keyring; any thread may read it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType

from swarm_consensus.core.base.reasons import KEY_NOT_ADMITTED, KEY_REVOKED, LACKS_RIGHT
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.keys.rights import (
    BUILT_IN_ROLES,
    ROBOT,
    STOP_ROBOTS,
    covers,
    format_right,
    misspelling,
)


@value
class KeyHolder:
    """A robot or station, with its 32-byte Ed25519 public key and the name of its role."""

    name: str
    key: bytes
    role: str = ROBOT


class Keyring:
    """
    The valid and the revoked keys, as one robot or station knows them.

    :param holders: the members that the files name.
    :param roles: the rights of each role that swarm.yaml defines.
    :ivar holders: the members with a valid key, by name. A change replaces the mapping.
    :ivar revoked: the former holder of each revoked key, by key.
    :ivar version: grows with each change, after it is visible. To cache something that is derived
        from the keys, read `version` first, and discard the cache when it differs.
    """

    def __init__(
        self,
        holders: Iterable[KeyHolder] = (),
        roles: Mapping[str, Sequence[str]] = MappingProxyType({}),
    ) -> None:
        self.initial: Mapping[str, KeyHolder] = {holder.name: holder for holder in holders}
        self.roles: Mapping[str, Sequence[str]] = {**roles, **BUILT_IN_ROLES}
        self.holders = self.initial
        self.revoked: Mapping[bytes, str] = {}
        self.version = 0

    def update(self, holders: Iterable[KeyHolder], revoked: Mapping[bytes, str]) -> None:
        """Replace the members and the revoked keys; a holder of a revoked key is left out."""
        valid = {holder.name: holder for holder in holders if holder.key not in revoked}
        if (valid, revoked) != (self.holders, self.revoked):
            self.holders = valid
            self.revoked = dict(revoked)
            self.version += 1

    def key(self, name: str) -> bytes | None:
        """Return the valid public key of a name, or None if it has none."""
        holder = self.holders.get(name)
        return None if holder is None else holder.key

    def role(self, name: str) -> str:
        """Return the role of a name, or '' if it has no valid key."""
        holder = self.holders.get(name)
        return '' if holder is None else holder.role

    def is_robot(self, name: str) -> bool:
        """Return whether a name has a valid key that may send protocol messages."""
        return self.role(name) == ROBOT

    def is_station(self, name: str) -> bool:
        """Return whether a name has a valid key that may only call."""
        return self.role(name) not in ('', ROBOT)

    def is_revoked(self, name: str) -> bool:
        """Return whether the key of a name was revoked, and no other was admitted for it."""
        return name not in self.holders and name in self.revoked.values()

    def refusal(self, name: str, right: str, scope: str = '') -> str:
        """
        Return why a sender may not do something, or '' if it may.

        :param right: one of `rights.RIGHTS`; '' asks only for a valid key.
        :param scope: the name that the request concerns, such as the subject of a proposal.
        """
        role = self.role(name)
        if not role:
            return (KEY_REVOKED if self.is_revoked(name) else KEY_NOT_ADMITTED).format(name=name)
        if right in ('', STOP_ROBOTS) or covers(self.roles.get(role, ()), right, scope):
            return ''
        missing = format_right(right, scope)
        rules = (each for each in self.roles.get(role, ()) if each.startswith(f'{right}:'))
        hint = next((f'; its right {each}' for each in map(misspelling, rules) if each), '')
        undefined = '' if role in self.roles else ", which this robot's swarm.yaml does not define,"
        return LACKS_RIGHT.format(name=name, role=role + undefined, right=f'`{missing}`{hint}')
