"""
The verified changes of keys, and the keyring that results from them.

The history only grows, and a revoked key is never valid again. A change overrides the files.
Old changes cannot be dropped, because a returning robot verifies each one that it has missed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.radio.keys import curve
from swarm_consensus.core.radio.keys.keyring import KeyHolder, Keyring
from swarm_consensus.core.radio.keys.rights import MANAGE_KEYS, ROBOT
from swarm_consensus.features.admin.access.history.changes import digest, is_signed_by
from swarm_consensus.features.admin.access.history.messages import KeyringChange

OVERTAKEN = 'another change of keys came first; check the keys and try again'
# Admissions end early enough to leave one change for the revocation of each valid key.
KEY_CHANGES_MAX = 4096


class KeyHistory:
    """
    The changes that one robot or station has accepted. It is the only writer of its keyring.

    :param kept: changes that were verified earlier, in order. They are not verified again, since
        swarm.yaml may no longer list their authors.
    :ivar unverified: why the last offered successor of `head` was rejected; '' if there was none.
    """

    def __init__(self, swarm: str, keyring: Keyring, kept: Iterable[KeyringChange] = ()) -> None:
        self.swarm = swarm
        self.keyring = keyring
        self.changes: list[KeyringChange] = []
        self.unverified = ''
        self._digests = [b'']
        self._holders = dict(keyring.initial)
        self._revoked: dict[bytes, str] = {}
        for change in kept:
            # Damage can leave a gap; the peers and the log supply the rest again.
            if self._follows(change):
                self._append(change)
        self._publish()

    @property
    def count(self) -> int:
        """Return the number of changes."""
        return len(self.changes)

    @property
    def head(self) -> bytes:
        """Return the digest of the last change; empty if there is none."""
        return self._digests[-1]

    @property
    def problem(self) -> str:
        """Return `unverified` as a message for the user, or ''."""
        return self.unverified and (
            f'key change {self.count + 1} does not hold here: {self.unverified}; compare '
            '`members` and `roles` with the swarm.yaml of the others, or let an operator that '
            'this file lists make a change'
        )

    def contains(self, number: int, head: bytes) -> bool:
        """Return whether the change with this number has the digest `head`."""
        return number <= self.count and self._digests[number] == head

    def copy(self, trusted: Iterable[KeyringChange] = ()) -> KeyHistory:
        """Return this history with a keyring of its own, continued by unverified changes."""
        keyring = Keyring(self.keyring.initial.values(), self.keyring.roles)
        return KeyHistory(self.swarm, keyring, [*self.changes, *trusted])

    def extend(self, offered: Iterable[KeyringChange]) -> None:
        """
        Accept the offered changes that continue the history; the first of two rivals wins.

        A valid change also vouches for the changes before it. A robot whose swarm.yaml lists only
        today's operators can therefore accept the changes of former ones.
        """
        waiting: dict[bytes, KeyringChange] = {}
        for change in offered:
            if change.number <= self.count:
                continue
            if refusal := self._author_refusal(change):
                waiting[digest(self.swarm, change)] = change
                if self._follows(change):
                    self.unverified = refusal
                continue
            path = [change]
            while (before := waiting.get(path[-1].previous)) is not None:
                if before.number != path[-1].number - 1 or before.number <= self.count:
                    break
                path.append(before)
            if not self._follows(path[-1]):
                continue
            path.reverse()
            # The files may still list an author that one of the vouched changes has revoked.
            if path[1:] and (refusal := self.copy(path[:-1])._author_refusal(change)):
                self.unverified = refusal
                waiting[digest(self.swarm, change)] = change
                continue
            for each in path:
                self._append(each)
            self.unverified = ''
            self._publish()

    def refusal(self, change: KeyringChange, robots: Collection[str]) -> str:
        """
        Return why a new change must not be proposed, or ''.

        :param robots: the robots that swarm.yaml lists.
        """
        if refusal := self._author_refusal(change):
            return refusal
        if not self._follows(change):
            return OVERTAKEN
        if not change.key and not change.revoked:
            return 'the change neither admits nor revokes a key'
        if change.revoked and change.revoked != self.keyring.key(change.name):
            return f'the key to revoke is not the valid key of "{change.name}"'
        if change.key and (refusal := self._admission_refusal(change, robots)):
            return refusal
        holders, revoked = dict(self._holders), dict(self._revoked)
        _apply(change, holders, revoked)
        after = Keyring(roles=self.keyring.roles)
        after.update(holders.values(), revoked)
        if all(after.refusal(name, MANAGE_KEYS) for name in after.holders):
            return f'"{change.name}" has the last key that can manage keys; admit another one first'
        return ''

    def _admission_refusal(self, change: KeyringChange, robots: Collection[str]) -> str:
        name, key, keyring = change.name, change.key, self.keyring
        if problem := name_problem(NameKind.ROBOT, name, 'the name'):
            return problem
        if not curve.is_point(key):
            return 'the key is not an Ed25519 public key'
        if key in keyring.revoked or key == change.revoked:
            return 'a revoked key is never valid again; make a new one'
        if owner := _owner(keyring.holders, key, besides=name):
            return f'that is the key of "{owner}"; each member needs its own'
        if keyring.key(name) not in (None, key, change.revoked):
            return f'"{name}" has another key already; use --replace'
        if change.role not in keyring.roles:
            return f'there is no role "{change.role}"; there are {", ".join(sorted(keyring.roles))}'
        if change.role != ROBOT and (name in robots or keyring.is_robot(name)):
            return f'"{name}" is a robot; a station needs a name of its own'
        if change.role == ROBOT and keyring.is_station(name):
            return f'"{name}" is a station; a robot needs a name of its own'
        revocations_left = len(keyring.holders.keys() | {name})
        if self.count + 1 + revocations_left > KEY_CHANGES_MAX:
            return (
                f'the swarm has had {self.count} changes of keys, and the rest of its '
                f'{KEY_CHANGES_MAX} are reserved for revocations; list the key under `members` '
                'with a new name, and restart the robots one by one'
            )
        return ''

    def _author_refusal(self, change: KeyringChange) -> str:
        if refusal := self.keyring.refusal(change.author, MANAGE_KEYS):
            return refusal
        if not is_signed_by(self.swarm, change, self.keyring.holders[change.author].key):
            return f'the change is not signed by the key of "{change.author}" for this swarm'
        return ''

    def _follows(self, change: KeyringChange) -> bool:
        return change.number == self.count + 1 and change.previous == self.head

    def _append(self, change: KeyringChange) -> None:
        self.changes.append(change)
        self._digests.append(digest(self.swarm, change))
        _apply(change, self._holders, self._revoked)

    def _publish(self) -> None:
        self.keyring.update(self._holders.values(), self._revoked)


def _apply(change: KeyringChange, holders: dict[str, KeyHolder], revoked: dict[bytes, str]) -> None:
    if change.revoked:
        revoked[change.revoked] = change.name
    # A committed change may have bypassed `refusal`, and the verifiers rely on valid keys.
    if change.role and curve.is_point(change.key):
        holders[change.name] = KeyHolder(change.name, change.key, change.role)


def _owner(holders: Mapping[str, KeyHolder], key: bytes, besides: str) -> str:
    return next((name for name, each in holders.items() if each.key == key and name != besides), '')
