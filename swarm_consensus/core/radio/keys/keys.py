"""
Key types of a swarm: the public keys, and the secrets of one robot or station.

A dealer generates them for the whole swarm together (dealing.py), or each member makes its own.
They are stored in files (key_files.py).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
import hashlib
from itertools import starmap
from typing import NamedTuple

from swarm_consensus.core.radio.keys import curve
from swarm_consensus.core.radio.keys.cipher import Cipher
from swarm_consensus.core.radio.keys.keyring import KeyHolder, Keyring
from swarm_consensus.core.radio.keys.macs import Macs
from swarm_consensus.core.radio.keys.rights import OPERATOR
from swarm_consensus.core.radio.keys.signing import PUBLIC_KEY_BYTES, Signer, Verifier

_TAG = b'swarm_consensus/keys/1'


class FrameProtection(NamedTuple):
    """The means of one member to sign, check, encrypt and decrypt frames."""

    signer: Signer
    verifier: Verifier
    macs: Macs
    cipher: Cipher


@dataclass(frozen=True)
class PublicKeys:
    """
    The public keys of a swarm.

    :param swarm: name of the swarm.
    :param robots: public key of each robot, used to verify its frames.
    :param faults_max: the threshold f: any f + 1 robots can toss the coin, while f robots learn
        nothing.
    :param commitments: the base point times each coefficient of the polynomial whose value at 0
        is the secret of the coin; faults_max + 1 points (Feldman 1987).
    :param operator: public key of the station `operator`; b'' if none was dealt.
    :raises ValueError: the keys are inconsistent; the message says which.
    """

    swarm: str
    robots: Mapping[str, bytes]
    faults_max: int
    commitments: tuple[bytes, ...]
    operator: bytes = b''

    def __post_init__(self) -> None:
        if not self.robots:
            raise ValueError('there is no robot in the key list')
        if not 0 <= self.faults_max < len(self.robots):
            raise ValueError(
                f'faults_max is {self.faults_max}; with {len(self.robots)} robots it must be in '
                f'0..{len(self.robots) - 1}'
            )
        if len(self.commitments) != self.faults_max + 1:
            raise ValueError(
                f'there are {len(self.commitments)} commitments; faults_max {self.faults_max} '
                f'needs {self.faults_max + 1}'
            )
        owner: dict[bytes, str] = {}
        for robot, key in self.robots.items():
            if not curve.is_point(key):
                raise ValueError(f"the key of robot '{robot}' is not an Ed25519 public key")
            if key in owner:
                raise ValueError(f"robots '{owner[key]}' and '{robot}' have the same key")
            owner[key] = robot
        if self.operator and (OPERATOR in self.robots or not curve.is_point(self.operator)):
            raise ValueError('the key of the operator is invalid')
        for number, point in enumerate(self.commitments):
            if not curve.is_point(point):
                raise ValueError(f'commitment {number} is not a point of the group')

    @cached_property
    def share_indexes(self) -> dict[str, int]:
        """Return each robot's evaluation point on the coin polynomial, starting at 1."""
        return {robot: place for place, robot in enumerate(sorted(self.robots), start=1)}

    @cached_property
    def share_points(self) -> dict[str, bytes]:
        """Return the base point times the share of each robot."""
        return {robot: self._point(place) for robot, place in self.share_indexes.items()}

    @cached_property
    def digest(self) -> bytes:
        """Return a 32-byte hash that identifies these keys."""
        state = hashlib.blake2b(digest_size=32)
        parts = [_TAG, self.swarm.encode(), self.faults_max.to_bytes(4, 'big')]
        for robot in sorted(self.robots):
            parts += [robot.encode(), self.robots[robot]]
        parts += self.commitments
        if self.operator:
            parts += [OPERATOR.encode(), self.operator]
        for part in parts:
            state.update(len(part).to_bytes(4, 'big') + part)
        return state.digest()

    def holders(self) -> list[KeyHolder]:
        """Return the robots, and the operator if there is one."""
        stations = [KeyHolder(OPERATOR, self.operator, OPERATOR)] if self.operator else []
        return [*starmap(KeyHolder, self.robots.items()), *stations]

    def _point(self, place: int) -> bytes:
        # Horner's scheme, on points.
        total = self.commitments[-1]
        for commitment in reversed(self.commitments[:-1]):
            total = curve.add(curve.times(total, place), commitment)
        return total


@dataclass(frozen=True)
class Keys:
    """
    The keys held by one robot or station.

    :param robot: name of the robot or station.
    :param public: the dealt public keys; None if the swarm has no dealer.
    :param signing_key: the private key for signing frames, 32 bytes.
    :param coin_share: this robot's share of the coin secret, 1..curve.ORDER-1; None if its key
        was not dealt.
    :param members: the members that swarm.yaml lists; they override dealt keys of the same name.
    :param roles: the rights of each role that swarm.yaml defines.
    :raises ValueError: a secret does not match the public keys; the message names it without
        revealing it.
    """

    robot: str
    public: PublicKeys | None
    signing_key: bytes = field(repr=False)
    coin_share: int | None = field(default=None, repr=False)
    members: tuple[KeyHolder, ...] = ()
    roles: Mapping[str, tuple[str, ...]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if self.coin_share is None:
            return
        if self.public is None or (own := self.public.robots.get(self.robot)) is None:
            raise ValueError(f"there is no public key of robot '{self.robot}'")
        if len(self.signing_key) != PUBLIC_KEY_BYTES or Signer(self.signing_key).public_key != own:
            raise ValueError(f"the signing key does not belong to robot '{self.robot}'")
        if not 0 < self.coin_share < curve.ORDER or (
            curve.base_times(self.coin_share) != self.public.share_points[self.robot]
        ):
            raise ValueError(f"the threshold coin share does not belong to robot '{self.robot}'")

    @cached_property
    def public_key(self) -> bytes:
        """Return this member's public key."""
        return self.signer().public_key

    def coin_holders(self, robots: Iterable[str]) -> list[str]:
        """
        Return the robots with a share of the common coin; without any, robots use local coins.

        This depends only on swarm.yaml, because all robots must choose the same kind of coin.
        """
        own = {member.name for member in self.members}
        return [] if self.public is None else [robot for robot in robots if robot not in own]

    def signer(self) -> Signer:
        """Return a signer for this member's frames."""
        return Signer(self.signing_key)

    def keyring(self) -> Keyring:
        """Return a new keyring with the members that the files name."""
        dealt = () if self.public is None else self.public.holders()
        return Keyring([*dealt, *self.members], self.roles)

    def authentication(self, keyring: Keyring) -> FrameProtection:
        """Return what this member needs to send and check frames; they follow the keyring."""
        macs = Macs(self.signing_key, keyring.key)
        cipher = Cipher(self.robot, self.signing_key, keyring, macs)
        return FrameProtection(self.signer(), Verifier(keyring), macs, cipher)
