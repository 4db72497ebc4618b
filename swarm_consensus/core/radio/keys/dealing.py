"""
Generation of all keys of a swarm by a trusted dealer.

The dealer briefly knows all secrets, so the operator runs this on a trusted computer and gives each
robot only its own file.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
import secrets

from swarm_consensus.core.radio.keys import curve
from swarm_consensus.core.radio.keys.keys import Keys, PublicKeys
from swarm_consensus.core.radio.keys.signing import SEED_BYTES, Signer


def deal(
    swarm: str,
    robots: Iterable[str],
    faults_max: int,
    random_bytes: Callable[[int], bytes] = secrets.token_bytes,
    *,
    operator: bytes = b'',
) -> dict[str, Keys]:
    """
    Generate the keys of each robot of a swarm.

    :param robots: all robots of the swarm.
    :param faults_max: the f of the agreement: this many colluding robots must not be able to
        predict the coin.
    :param random_bytes: source of random bytes; must be unpredictable, except in tests.
    :param operator: as in `PublicKeys`.
    :raises ValueError: there are no robots, a name is duplicated, or faults_max is out of range.
    """
    names = list(robots)
    if len(set(names)) != len(names):
        raise ValueError(f'duplicate robot name: {", ".join(names)}')
    if not 0 <= faults_max < len(names):
        raise ValueError(
            f'faults_max is {faults_max}; with {len(names)} robots it must be in '
            f'0..{len(names) - 1}'
        )
    seeds = {robot: random_bytes(SEED_BYTES) for robot in sorted(names)}
    while True:
        # Shamir (1979): f shares reveal nothing about the secret; f + 1 determine it.
        coefficients = [curve.wide_scalar(random_bytes(64)) for _ in range(faults_max + 1)]
        shares = {
            robot: curve.polynomial(coefficients, place)
            for place, robot in enumerate(sorted(names), start=1)
        }
        # A zero coefficient or share has no point; this happens with probability 2^-252.
        if all(coefficients) and all(shares.values()):
            break
    public = PublicKeys(
        swarm,
        {robot: Signer(seed).public_key for robot, seed in seeds.items()},
        faults_max,
        tuple(curve.base_times(coefficient) for coefficient in coefficients),
        operator,
    )
    return {robot: Keys(robot, public, seeds[robot], shares[robot]) for robot in sorted(names)}
