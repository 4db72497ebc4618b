"""The run parameters derived from a seed."""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.tolerance import tolerable_faults
from swarm_consensus.simulation.adversary.follow_coin import COIN_FOLLOWER
from swarm_consensus.simulation.adversary.follow_throws import THROWS_FOLLOWER
from swarm_consensus.simulation.adversary.liars import LIARS
from swarm_consensus.simulation.adversary.radio import RADIO, WIFI
from swarm_consensus.simulation.adversary.styles import STYLES

# (robots, sampling weight): small swarms expose bugs as well as large ones, and run much faster.
LYING_SIZES = ((4, 60), (7, 20), (10, 7), (13, 3))
CRASHING_SIZES = ((3, 40), (5, 35), (7, 25))
LYING_SHARE = 0.8
# Steps, times n squared, until the adversary falls back to random order. It gains nothing by
# persisting against a common coin, but could stall local coins for thousands of rounds.
PATIENCE_COMMON = 600
PATIENCE_LOCAL = 60


@value
class AdversaryPlan:
    """
    The run parameters drawn from one seed.

    :param robots: number of robots, n; it determines `faults`, f.
    :param lies: whether faulty robots are Byzantine rather than crash-only.
    :param common: whether a common coin is used.
    :param style: message ordering strategy; see styles.py and radio.py.
    :param liars: strategy of each liar, by robot index.
    :param crashes: step at which a robot crashes permanently, by robot index.
    :param restarts: maximum number of reboots of honest robots.
    :param restart_chance: probability of a reboot per step, until `restarts` is used up.
    :param loses: probability of losing an in-flight message to a rebooting robot, or from a
        permanently crashed one.
    :param reach: probability that each receiver gets a message interrupted by a power failure.
    :param epochs: number of consecutive epochs.
    :param apart: whether statements are split and delivered one part at a time.
    :param value_bytes: possible input sizes.
    :param piece_bytes: size of the pieces into which a value is split.
    :param tick_chance: probability per step that a robot requests missing pieces.
    :param tired_after: steps after which the adversary delivers in random order.
    """

    robots: int
    faults: int
    lies: bool
    common: bool
    style: str
    liars: dict[int, str]
    crashes: dict[int, int]
    restarts: int
    restart_chance: float
    loses: float
    reach: float
    epochs: int
    apart: bool
    value_bytes: tuple[int, ...]
    piece_bytes: int
    tick_chance: float
    tired_after: int

    @property
    def honest(self) -> tuple[int, ...]:
        """Return the robots that follow the protocol, including those that crash."""
        return tuple(robot for robot in range(self.robots) if robot not in self.liars)


def draw(seed: int, wifi: bool = False) -> AdversaryPlan:
    """Generate the plan for a seed; with `wifi`, that radio orders the messages."""
    random = Random(f'{seed}/plan')
    lies = random.random() < LYING_SHARE
    sizes = LYING_SIZES if lies else CRASHING_SIZES
    robots = random.choices([n for n, _ in sizes], [weight for _, weight in sizes])[0]
    faults = tolerable_faults(robots, lies)
    common = lies and random.random() < 0.6
    script = COIN_FOLLOWER if common else THROWS_FOLLOWER
    style = random.choice([*STYLES, script, script])
    if wifi:
        style = WIFI
    elif style != script and seed % 9 == 5:
        style = RADIO
    faulty = random.sample(range(robots), faults if random.random() < 0.9 else faults - 1)
    liars: dict[int, str] = {}
    if lies:
        one = random.choice(list(LIARS))
        mixed = random.random() < 0.3
        for robot in sorted(faulty):
            liars[robot] = random.choice(list(LIARS)) if mixed else one
    crashes = {} if lies else {robot: _moment(random, robots) for robot in sorted(faulty)}
    restarts = random.choice([0, 0, 1, 3, 8])
    if style == script:
        # A script controls all f liars itself, and needs robots that do not crash or restart.
        if lies:
            liars = dict.fromkeys(sorted(random.sample(range(robots), faults)), 'silent')
        crashes, restarts = {}, 0
    return AdversaryPlan(
        robots=robots,
        faults=faults,
        lies=lies,
        common=common,
        style=style,
        liars=liars,
        crashes=crashes,
        restarts=restarts,
        restart_chance=random.choice([0.002, 0.02, 0.1]),
        loses=random.choice([0.0, 0.5, 1.0]),
        epochs=random.choice([1, 2, 3]) if robots <= 7 else 1,
        apart=style == script or robots <= 7 and random.random() < 0.4,
        value_bytes=random.choice([(0, 10), (10,), (100,), (10, 300)]),
        piece_bytes=random.choice([64, 8192]),
        tick_chance=random.choice([0.0, 0.01, 0.1]),
        tired_after=(PATIENCE_COMMON if common else PATIENCE_LOCAL) * robots**2,
        reach=random.choice([0.2, 0.5, 0.8]),
    )


def _moment(random: Random, robots: int) -> int:
    """Return the step at which a robot crashes permanently; 0 means before its first message."""
    return random.choice([0, random.randrange(4 * robots**2), random.randrange(2 * robots**3)])
