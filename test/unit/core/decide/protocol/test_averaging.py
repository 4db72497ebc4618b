"""Averaging conserves mass, and every robot converges to the sums over its partition."""

from __future__ import annotations

from itertools import count
from random import Random

import numpy as np
import pytest
from swarm_testing.seeds import rest_in_soak, seeds
from swarm_testing.simulations.fusion.averages import TICK_US, TOPIC, Averages
from swarm_testing.simulations.fusion.graphs import (
    Graph,
    arbitrary,
    cut,
    full,
    geometric,
    grid,
    parts,
    ring,
)
from swarm_testing.simulations.fusion.radio import RadioFaults

from swarm_consensus.core.decide.protocol.averaging import UNIT, Averaging, AveragingConfig
from swarm_consensus.core.decide.protocol.messages import Hello, Shares
from swarm_consensus.core.decide.protocol.neighbours import Neighbours

PERFECT = RadioFaults()
ROUGH = RadioFaults(loss=0.3, repeated=0.1, delay_max=3)
WIDTH = 3


class Ledger:
    """
    Checks the invariant of averaging.py on all robots after every step.

    Each inflow must equal an outflow that the peer recorded earlier in the same session.
    """

    def __init__(self, swarm: Averages) -> None:
        self.swarm = swarm
        # Past outflows by (sender, its boot, its session, receiver, its boot, its session).
        self.out: dict[tuple[object, ...], set[bytes]] = {}

    def _session(self, giver: int, taker: int, boot: int, session: int) -> tuple[object, ...]:
        link = self.swarm.averages[giver].links[self.swarm.names[taker]]
        return (giver, self.swarm.boots[giver], link.session, taker, boot, session)

    def check(self) -> None:
        """Check all running robots."""
        swarm = self.swarm
        for robot, average in enumerate(swarm.averages):
            for name, link in average.links.items():
                key = self._session(robot, swarm.places[name], *link.peer_session)
                self.out.setdefault(key, {np.zeros_like(link.outflow).tobytes()}).add(
                    link.outflow.tobytes()
                )
        for robot, average in enumerate(swarm.averages):
            if not swarm.up[robot]:
                continue
            flowed = average.input.copy()
            for name, link in average.links.items():
                flowed += link.inflow - link.outflow
                giver = swarm.places[name]
                key = (
                    giver,
                    link.peer_session[0],
                    link.peer_session[1],
                    robot,
                    swarm.boots[robot],
                    link.session,
                )
                if link.inflow.any():
                    assert link.inflow.tobytes() in self.out[key], (robot, name)
            assert (average.mass == flowed).all(), robot

    def conserved(self, robots: set[int]) -> None:
        """Check that the mass of robots with consistent links exactly equals their inputs."""
        averages = [self.swarm.averages[robot] for robot in robots]
        total = sum(average.mass for average in averages)
        for robot in robots:
            for name, link in self.swarm.averages[robot].links.items():
                other = self.swarm.averages[self.swarm.places[name]]
                back = other.links[self.swarm.names[robot]]
                # Add the mass that was sent but not received, because it is in flight or lost.
                total = total + link.outflow - back.inflow
        assert (total == sum(average.input for average in averages)).all()


def random_vector(random: Random) -> np.ndarray:
    """Return a random input vector."""
    return np.array([random.uniform(-5, 5) for _ in range(WIDTH)])


@pytest.mark.slow
@seeds(100, costly=True)
def test_averaging_conserves_mass_and_converges_under_random_faults(seed: int) -> None:
    """
    Sums converge despite loss, duplicates, reordering, splits, reboots, crashes and new inputs.
    """
    random = Random(seed)
    robots = random.randint(2, 9)
    graph = arbitrary(robots, random)
    faults = ROUGH if random.random() < 0.7 else PERFECT
    swarm = Averages(graph, WIDTH, seed, faults)
    ledger = Ledger(swarm)
    for _ in range(random.randint(1, 10)):
        what, robot = random.random(), random.randrange(robots)
        if what < 0.5:
            if swarm.up[robot]:
                swarm.put(robot, random_vector(random) if random.random() < 0.9 else None)
        elif what < 0.65:
            swarm.reboot(robot)
        elif what < 0.75:
            swarm.stop(robot)
        elif what < 0.9:
            swarm.radio.graph = cut(graph, [random.random() < 0.5 for _ in range(robots)])
        else:
            swarm.radio.graph = graph
        for _ in range(random.randint(0, 40)):
            swarm.step()
            ledger.check()
    # With no further changes, each partition converges to its own sums.
    there: Graph = [
        {other for other in near if swarm.up[other]} if swarm.up[robot] else set()
        for robot, near in enumerate(swarm.radio.graph)
    ]
    swarm.radio.graph = there
    found = [part for part in parts(there) if all(swarm.up[robot] for robot in part)]
    for step in range(2500):
        swarm.step()
        ledger.check()
        if step > 100 and step % 20 == 0 and all(swarm.error(part) < 1e-4 for part in found):
            break
    for part in found:
        ledger.conserved(part)
        assert swarm.error(part) < 1e-4, f'seed {seed}: {swarm.error(part)} in {part}'


@pytest.mark.slow
@pytest.mark.parametrize('graph', [ring, grid, geometric, full])
@pytest.mark.parametrize('loss', rest_in_soak([0.3, 0.0, 0.1]))
def test_averaging_converges_on_every_topology(graph: object, loss: float) -> None:
    """Twenty robots converge to the correct sums on every graph."""
    everybody = set(range(20))
    swarm = Averages(graph(20, Random(3)), WIDTH, 3, RadioFaults(loss=loss))  # type: ignore[operator]
    for robot in everybody:
        swarm.put(robot, random_vector(swarm.random))
    for step in range(2000):
        swarm.step()
        if step > 20 and step % 10 == 0 and swarm.error(everybody) < 1e-4:
            break
    assert swarm.error(everybody) < 1e-4
    Ledger(swarm).conserved(everybody)


@pytest.mark.slow
def test_averaging_message_size_does_not_grow_with_swarm() -> None:
    """The message size does not grow with the number of partners."""
    sizes = {}
    for robots in (30, 120):
        swarm = Averages(
            full(robots, Random(1)), WIDTH, 1, PERFECT, hello_ticks=50, shares_max=4, weigh=True
        )
        for _ in range(60):
            swarm.step()
        before = swarm.weight().shares
        for _ in range(20):
            swarm.step()
        sizes[robots] = (swarm.weight().shares - before) / 20 / robots
    assert sizes[120] < 1.1 * sizes[30], sizes


def test_mass_of_departed_robot_is_removed() -> None:
    """A departed robot's mass is removed, even if it was the root of the count."""
    swarm = Averages(full(6, Random(1)), WIDTH, 1, PERFECT)
    for robot in range(6):
        swarm.put(robot, np.full(WIDTH, 10.0**robot))
    for _ in range(80):
        swarm.step()
    assert swarm.error(set(range(6))) < 1e-3
    assert swarm.averages[5].root == 'r0000'
    swarm.stop(0)
    for _ in range(200):
        swarm.step()
    rest = {1, 2, 3, 4, 5}
    assert swarm.error(rest) < 1e-3
    assert swarm.averages[5].root == 'r0001'
    assert round(swarm.averages[5].sums()[-1]) == 5  # type: ignore[index]


@pytest.mark.slow
@pytest.mark.soak
def test_distant_root_is_not_timed_out_despite_sparse_heartbeats() -> None:
    """Over long paths, the root's delayed heartbeats merge and arrive further apart."""
    swarm = Averages(ring(120, Random(1)), 1, 1, RadioFaults(loss=0.5), near_ticks=60)
    # Let all robots learn their neighbours, the root and its heartbeat interval.
    for _ in range(300):
        swarm.step()
    for _ in range(500):
        swarm.step()
        assert {protocol.root for protocol in swarm.averages} == {'r0000'}
    swarm.stop(0)
    for _ in range(1500):
        swarm.step()
        if {protocol.root for protocol in swarm.averages[1:]} == {'r0001'}:
            break
    assert {protocol.root for protocol in swarm.averages[1:]} == {'r0001'}


def test_oldest_evidence_age_propagates_and_expires() -> None:
    """The oldest age is the maximum over the current and previous root heartbeat windows."""
    swarm = Averages(ring(8, Random(1)), WIDTH, 1, PERFECT)
    for robot in range(8):
        swarm.put(robot, np.ones(WIDTH), age_us=1_000 * TICK_US if robot == 3 else 0)
    for _ in range(60):
        swarm.step()
    for average in swarm.averages:
        assert abs(average.oldest_input_age_us() / TICK_US - 1_060) <= 12
    swarm.put(3, np.ones(WIDTH))
    for _ in range(200):
        swarm.step()
    for average in swarm.averages:
        assert abs(average.oldest_input_age_us() / TICK_US - 260) <= 12


# -- a single robot --------------------------------------------------------------------------------


def alone() -> Averaging:
    """Return the averaging state of robot b among a, b and c, with a in range."""
    neighbours = Neighbours('b', ('a', 'b', 'c'), 100, 200)
    neighbours.on_hello('a', Hello(neighbours.roster, 7, 1, b'\x02'), 0)
    config = AveragingConfig(TOPIC, 5, 1, TICK_US, round_ticks=1)
    return Averaging(config, neighbours, Random(1), count(1))


def told(
    average: Averaging, flows: tuple[int, ...], sequence: int = 1, boot: int = 7, session: int = 1,
    mine: int | None = None, my_boot: int = 5, place: int = 1,
) -> Shares:  # fmt: skip
    """Return a `Shares` message from robot a to b."""
    known = average.links['a'].session if mine is None and 'a' in average.links else (mine or 0)
    return Shares(
        TOPIC, Neighbours('b', ('a', 'b', 'c'), 1, 1).roster, boot, sequence, (0, boot, sequence),
        0, -1, ((place, session, my_boot, known, flows),),
    )  # fmt: skip


def opened() -> Averaging:
    """Return the averaging state of robot b with an open link to a."""
    average = alone()
    for _ in range(8):
        average.pass_time(1)
        average.take_effects()
    average.receive('a', told(average, (0, 0, 0)))
    assert average.links['a'].is_open
    return average


def test_duplicate_and_late_shares_are_ignored() -> None:
    """Flows are cumulative, so only the newest message counts."""
    average = opened()
    average.receive('a', told(average, (5 * UNIT, 0, 0), 3))
    for sequence, flow in ((3, 5), (2, 4), (1, 99)):
        average.receive('a', told(average, (flow * UNIT, 0, 0), sequence))
    assert average.mass[0] == 5 * UNIT
    average.receive('a', told(average, (7 * UNIT, 0, 0), 4))
    assert average.mass[0] == 7 * UNIT


def test_shares_of_outdated_session_are_ignored() -> None:
    """Shares for an outdated session of either robot are ignored."""
    average = opened()
    for stale in (
        told(average, (UNIT, 0, 0), 2, mine=average.links['a'].session + 1),
        told(average, (UNIT, 0, 0), 2, my_boot=4),
        told(average, (UNIT, 0, 0), 2, boot=6, session=9),
        told(average, (UNIT, 0, 0), 2, session=0),
    ):
        average.receive('a', stale)
    assert average.mass[0] == 0


def test_partner_restart_undoes_flows_in_both_directions() -> None:
    """The flows from the partner's previous boot are undone on this side too."""
    average = opened()
    average.set_input(np.array([8.0]))
    average.receive('a', told(average, (4 * UNIT, 0, 0), 2))
    average.pass_time(1)
    average.take_effects()
    assert average.mass[0] == 6 * UNIT
    average.receive('a', told(average, (0, 0, 0), 1, boot=8, mine=0))
    assert average.mass[0] == 8 * UNIT
    assert not average.links['a'].is_open


def test_shares_of_other_width_or_roster_are_counted_and_dropped() -> None:
    """Shares from a robot with different labels or a different roster are dropped."""
    average = opened()
    average.receive('a', told(average, (UNIT,), 2))
    assert average.dropped['WRONG_WIDTH'] == 1
    message = told(average, (UNIT, 0, 0), 3)
    other = Shares(
        message.topic, message.roster ^ 1, message.incarnation, message.sequence, message.root,
        message.epoch, message.oldest_us, message.shares,
    )  # fmt: skip
    average.receive('a', other)
    assert average.dropped['OTHER_ROSTER'] == 1
    assert average.mass[0] == 0


def test_flow_counters_wrap_around() -> None:
    """Flow counters may wrap around, since only their differences matter."""
    average = opened()
    average.receive('a', told(average, (2**63 - 1, 0, 0), 2))
    before = int(average.mass[0])
    average.receive('a', told(average, (-(2**63) + 9, 0, 0), 3))
    assert (int(average.mass[0]) - before) % 2**64 == 10


def test_settings_out_of_range_are_refused() -> None:
    """The error names the invalid setting."""
    with pytest.raises(ValueError, match='width'):
        AveragingConfig(TOPIC, 1, 0, TICK_US)
    with pytest.raises(ValueError, match='above 0'):
        AveragingConfig(TOPIC, 1, 1, 0)
