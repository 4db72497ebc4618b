"""The run parameters derived from a seed: the swarm, its load and its faults."""

from __future__ import annotations

from dataclasses import replace
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.features.agreed.settings import AgreedSettings
from swarm_consensus.features.shared_state.settings import SharedStateSettings


@value
class Plan:
    """
    The run parameters drawn from one seed.

    :param configs: configuration of each robot.
    :param clocks: speed of each robot's clock, in thousandths.
    :param troubled_ns: duration of fault injection.
    :param clients: number of clients.
    :param think_ns: longest pause of a client between two operations.
    :param timeouts_ns: possible timeouts of an operation.
    :param subjects: subjects of the operations.
    :param value_bytes: possible value sizes; large ones produce a log that does not fit in one
        frame.
    :param reads: fraction of operations that are reads.
    :param overhear: see `World`.
    :param keys: fraction of operations that put or read keys in the key-value store.
    :param agreed: subjects at the `agreed` level; () if the seed has none.
    :param agreement: fraction of operations on agreed subjects.
    :param sharers: number of shared state users; 0 disables them.
    :param dealt: keys of each robot; None if the swarm has no keys.
    :param absent: names of the fault sources excluded for this seed.
    :param vehemence: mean number of faults of each kind per second.
    :param wifi: whether the radio is like Wi-Fi, with roaming gaps, while faults are injected.
    """

    configs: tuple[RuntimeConfig, ...]
    clocks: tuple[int, ...]
    troubled_ns: int
    clients: int
    think_ns: int
    timeouts_ns: tuple[int, ...]
    subjects: tuple[str, ...]
    value_bytes: tuple[int, ...]
    reads: float
    overhear: bool
    keys: float
    agreed: tuple[str, ...]
    agreement: float
    sharers: int
    dealt: dict[str, Keys] | None
    absent: frozenset[str]
    vehemence: float
    wifi: bool = False


def draw(seed: int, wifi: bool = False) -> Plan:
    """Generate the plan for a seed."""
    random = Random(f'{seed}/plan')
    count = random.choice([1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7])
    # In these swarms most robots are not neighbours. They have no agreed subjects, which are slow.
    large = seed % 16 == 14
    if large:
        count = Random(f'{seed}/large').randint(8, 12)
    robots = tuple(f'r{n + 1}' for n in range(count))
    heartbeat_ticks = random.choice([1, 2, 3])
    ranks = random.choice([1, 1, 2, 9])
    # Never combine manual membership changes with disk damage, where the swarm reconfigures itself:
    # a manual change could leave only damaged robots.
    damaged = random.random() < 0.4
    # With leases, clocks must not drift apart by more than the configured bound.
    leases = random.random() < 0.15
    tick_ns = random.choice([10, 20]) * MILLISECOND
    election_ticks = heartbeat_ticks * random.choice([5, 10] if leases else [3, 5])
    common = RuntimeConfig(
        swarm='storm',
        robot=robots[0],
        robots=robots,
        policies=(),
        tick_ns=tick_ns,
        heartbeat_ticks=heartbeat_ticks,
        election_ticks=election_ticks,
        proposal_timeout_ns=SECOND,
        presence_period_ns=SECOND,
        status_period_ns=SECOND,
        # A quarter of this must exceed the maximum delay of frames from an earlier boot, 100 ms
        # here.
        name_probe_ns=random.choice([0, 0, 0, SECOND]),
        frame_bytes_max=random.choice([12_000, 60_000]),
        value_bytes_max=2_000,
        voters_max=random.choice([3, 5, 7] if damaged else [0, 0, 3, 5, 7]),
        replace_ns=random.choice([2, 10, 100]) * election_ticks * tick_ns,
        clock_drift_percent=12 if leases else -1,
        snapshot_entries=random.choice([5, 20, 60, 10_000]),
        trailing_entries=random.choice([0, 3, 1000]),
    )
    # Some seeds roll disks back instead of damaging them: either fault can use up the swarm's
    # tolerance.
    copied = damaged and Random(f'{seed}/copies').random() < 0.3
    if copied:
        common = replace(common, name_probe_ns=SECOND)
    common = _draw_budget(seed, _draw_failover(seed, common))
    sharers, common = _draw_shared(seed, common)
    agreed = _draw_agreed(seed, common)
    configs = tuple(
        replace(agreed.common, robot=robot, priority=random.randrange(ranks)) for robot in robots
    )
    spread = 50 if leases else random.choice([0, 0, 50, 300])
    absent = {'Changes' if damaged else 'Rots', 'Drifts' if leases else ''}
    absent.add('Rots' if copied else 'Rollbacks')
    return Plan(
        configs=configs,
        clocks=tuple(1000 + random.randint(-spread, spread) for _ in robots),
        # Seeds with agreed subjects are shorter, as an epoch takes hundreds of frames. Seeds in
        # which robots first probe for their names are longer.
        troubled_ns=random.choice([1, 3, 5]) * SECOND // (2 if agreed.subjects or large else 1)
        + 3 * SECOND * copied,
        clients=random.choice([1, 2, 3, 5]),
        think_ns=random.choice([20, 100, 300]) * MILLISECOND,
        timeouts_ns=random.choice([(SECOND // 5,), (SECOND,), (SECOND // 10, 2 * SECOND)]),
        subjects=('a', 'b', 'c')[: random.choice([1, 1, 2, 3])],
        value_bytes=random.choice([(0,), (0, 0, 0, 2000), (2000,)]),
        reads=random.choice([0.2, 0.5, 0.8]),
        # Name probes are only received if robots overhear all frames.
        overhear=random.random() < 0.1 or copied,
        # Every third seed uses keys; the other seeds are unaffected.
        keys=0.0 if seed % 3 else 0.5,
        agreed=agreed.subjects,
        agreement=agreed.share,
        sharers=sharers,
        dealt=agreed.dealt,
        absent=frozenset(absent),
        vehemence=random.choice([1, 3, 6, 12]),
        wifi=wifi,
    )


def _draw_failover(seed: int, common: RuntimeConfig) -> RuntimeConfig:
    """In a quarter of the seeds, elect early, with a timeout that leaves time for the probes."""
    if seed % 20 not in (3, 6, 15, 16, 19):
        return common
    election_ticks = max(common.election_ticks, 15)
    return replace(
        common,
        failover='adaptive',
        election_ticks=election_ticks,
        replace_ns=common.replace_ns * election_ticks // common.election_ticks,
    )


def _draw_shared(seed: int, common: RuntimeConfig) -> tuple[int, RuntimeConfig]:
    """
    Add clients of the shared state to one run in seven; the other runs are unaffected.

    :returns: the number of users, and the configuration.
    """
    if seed % 7 != 1:
        return 0, common
    random = Random(f'{seed}/shared')
    sharers = random.choice([1, 2, 4])
    settings = SharedStateSettings(
        # With a budget that barely covers heartbeats, digests must not use it up.
        digest_ns=random.choice([20, 20, 100, 500]) * MILLISECOND
        if not common.rate_per_peer
        else SECOND // 2,
        # Short values also retire robots that are only temporarily away.
        retire_ns=random.choice([0, SECOND // 5, SECOND // 2, 86_400 * SECOND]),
    )
    return sharers, common.having(settings)


def _draw_budget(seed: int, common: RuntimeConfig) -> RuntimeConfig:
    """
    Choose a byte budget for every fifth seed; other seeds are unaffected.

    The budget is a few times the heartbeat traffic, so almost all other traffic has to wait at
    times.
    """
    if seed % 5 != 2:
        return common
    random = Random(f'{seed}/budget')
    heartbeats = SECOND // (common.tick_ns * common.heartbeat_ticks)
    rate = heartbeats * random.choice([600, 1_000, 3_000])
    common = replace(common, linger_ns=random.choice([0, 2, 20]) * MILLISECOND)
    if random.random() < 0.35:
        return replace(common, radio_bytes_per_second=rate * max(1, len(common.robots) - 1))
    return replace(common, bytes_per_second=rate)


@value
class _Agreed:
    """A seed's settings for the `agreed` level."""

    common: RuntimeConfig
    subjects: tuple[str, ...] = ()
    share: float = 0.0
    dealt: dict[str, Keys] | None = None


def _draw_agreed(seed: int, common: RuntimeConfig) -> _Agreed:
    """
    Choose `agreed` level settings for every fourth seed; other seeds are unaffected.

    A separate random stream keeps the seed's other choices unchanged.
    """
    if seed % 8 not in (3, 4):
        return _Agreed(common)
    random = Random(f'{seed}/agreed')
    count = len(common.robots)
    lies = count >= 4 and random.random() < 0.6
    faults = (count - 1) // (3 if lies else 2)
    # One proposal must suffice, so that a single client can reach a decision.
    policy = Policy(
        name='g',
        labels=(),
        labels_hash=0,
        level=Level.AGREED,
        quorum=1,
        confidence=0.0,
        settle_ns=50 * MILLISECOND,
        deadline_ns=SECOND,
        decide_at_deadline=True,
        revise=True,
        evidence_age_max_ns=0,
        fusion='plurality',
        support=1,
    )
    settings = AgreedSettings(
        lies=lies,
        faults=faults,
        resend_ns=random.choice([50, 100, 300]) * MILLISECOND,
        window=random.choice([1, 2, 4]),
        instances_max=random.choice([8, 256]),
    )
    common = replace(common, policies=(policy,)).having(settings)
    dealt = None
    if random.random() < 0.2:
        dealt = deal(common.swarm, common.robots, faults, random.randbytes)
    subjects = ('g', 'g/1', 'g/2')[: random.choice([1, 1, 2, 3])]
    return _Agreed(common, subjects, random.choice([0.5, 0.9, 1.0]), dealt)
