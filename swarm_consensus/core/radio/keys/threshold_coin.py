"""
The common coin: Cachin, Kursawe and Shoup, "Random oracles in Constantinople" (2000), section 4.3.

Each coin has a name, which maps to a point of the group. A robot's share is that point times its
share of the secret, with a proof of correctness (Chaum and Pedersen 1992). Any f + 1 shares yield
the point times the secret, whose hash is the outcome; f shares reveal nothing. All sets of f + 1
shares give the same outcome and each robot has only one valid share, so liars cannot influence it.
docs/wire.md gives the byte layout.
"""

from __future__ import annotations

from collections.abc import Mapping
import hashlib

from swarm_consensus.core.radio.keys import curve
from swarm_consensus.core.radio.keys.keys import Keys

# A point, plus the challenge and response of its proof.
SHARE_BYTES = curve.POINT_BYTES + 2 * curve.SCALAR_BYTES

_TAG_POINT = b'swarm_consensus/coin/1/point'
_TAG_NONCE = b'swarm_consensus/coin/1/nonce'
_TAG_PROOF = b'swarm_consensus/coin/1/proof'
_TAG_VALUE = b'swarm_consensus/coin/1/value'
# Size of the cache of name points; several shares of one coin arrive in succession.
_POINTS_MAX = 256


class ThresholdCoin:
    """
    One robot's implementation of the `CommonCoin` of the level `agreed`.

    A robot that made its own key has no share, but can verify and combine those of the others.

    :ivar threshold: number of shares that reveal the outcome, f + 1.
    """

    def __init__(self, keys: Keys) -> None:
        assert keys.public is not None
        self.threshold = keys.public.faults_max + 1
        self._robot = keys.robot
        self._secret = keys.coin_share
        self._places = keys.public.share_indexes
        self._share_points = keys.public.share_points
        self._points: dict[bytes, bytes] = {}

    def share(self, name: bytes) -> bytes:
        """Return this robot's deterministic 96-byte share of the named coin; b'' if it has none."""
        if self._secret is None:
            return b''
        point = self._point(name)
        share = curve.times(point, self._secret)
        # Reusing a nonce in two proofs would reveal the secret. Deriving it from the secret and the
        # name avoids the need for a good random source.
        nonce = curve.hash_to_scalar(_TAG_NONCE, curve.scalar_bytes(self._secret), name)
        challenge = _challenge(
            name,
            self._share_points[self._robot],
            share,
            curve.base_times(nonce),
            curve.times(point, nonce),
        )
        answer = (nonce + challenge * self._secret) % curve.ORDER
        return share + curve.scalar_bytes(challenge) + curve.scalar_bytes(answer)

    def valid(self, name: bytes, robot: str, share: bytes) -> bool:
        """Return whether `share` is the robot's valid share; never raises on a peer's data."""
        public = self._share_points.get(robot)
        if public is None or len(share) != SHARE_BYTES:
            return False
        point = share[: curve.POINT_BYTES]
        proof = share[curve.POINT_BYTES :]
        challenge = curve.scalar_from(proof[: curve.SCALAR_BYTES])
        answer = curve.scalar_from(proof[curve.SCALAR_BYTES :])
        if challenge is None or answer is None:
            return False
        try:
            base_part = curve.subtract(curve.base_times(answer), curve.times(public, challenge))
            name_part = curve.subtract(
                curve.times(self._point(name), answer), curve.times(point, challenge)
            )
        except curve.NotAPoint:
            return False
        return challenge == _challenge(name, public, point, base_part, name_part)

    def value(self, name: bytes, shares: Mapping[str, bytes]) -> int:
        """
        Return the outcome, 0 or 1, which is the same for any set of valid shares.

        :param shares: at least `threshold` shares, by robot, each checked with `valid`.
        :raises ValueError: there are too few shares, or one is malformed.
        """
        if len(shares) < self.threshold:
            raise ValueError(
                f'common coin {name.hex()} has {len(shares)} shares; {self.threshold} are needed'
            )
        robots = sorted(shares)[: self.threshold]
        unknown = [robot for robot in robots if robot not in self._places]
        if unknown:
            raise ValueError(f'{", ".join(unknown)}: not a robot of this swarm; use `valid` first')
        weights = curve.lagrange_at_zero([self._places[robot] for robot in robots])
        parts = [
            curve.times(shares[robot][: curve.POINT_BYTES], weight)
            for robot, weight in zip(robots, weights, strict=True)
        ]
        total = parts[0]
        for part in parts[1:]:
            total = curve.add(total, part)
        state = hashlib.blake2b(digest_size=32)
        for piece in (_TAG_VALUE, name, total):
            state.update(len(piece).to_bytes(4, 'big') + piece)
        return state.digest()[0] & 1

    def _point(self, name: bytes) -> bytes:
        point = self._points.get(name)
        if point is None:
            point = curve.hash_to_point(_TAG_POINT, name)
            if len(self._points) >= _POINTS_MAX:
                del self._points[next(iter(self._points))]
            self._points[name] = point
        return point


def _challenge(name: bytes, *points: bytes) -> int:
    """Return a proof's challenge, a hash of all its inputs so that it cannot be chosen."""
    return curve.hash_to_scalar(_TAG_PROOF, name, *points)
