"""
Benchmark of the time and bytes that robots need to match centralized fusion.

Each robot on a graph has weak evidence, so the combined belief is neither certain nor undecided.
The benchmark counts rounds until every robot's probability for every label is within 0.001 of the
centralized result. It uses the real protocols and codec, and one seed determines the run.
"""

from __future__ import annotations

from collections.abc import Iterable
import math
from random import Random

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.exchange.evidence_items import BODIES, Evidence
from swarm_consensus.core.decide.fusion.averages import bounded, components, pooled, width
from swarm_consensus.core.decide.fusion.rules import Floats, fuse
from swarm_consensus.core.decide.protocol.averaging import sums_of
from swarm_consensus.core.decide.protocol.messages import Hello
from swarm_consensus.core.decide.protocol.neighbours import Neighbours
from swarm_consensus.core.decide.protocol.partners import partners
from swarm_testing.simulations.fusion.averages import Averages
from swarm_testing.simulations.fusion.flows import Flows
from swarm_testing.simulations.fusion.graphs import GRAPHS, Graph, cut
from swarm_testing.simulations.fusion.radio import RadioFaults
from swarm_testing.simulations.fusion.relays import Relays

LABELS = 3
RULE = 'log_linear'
NEAR = 0.001
# Approximate natural-log likelihood difference between labels, summed over all robots.
EVIDENCE = 1.5
# Rounds for which a moving partition splits the swarm, and rounds for which it is healed.
CUT_ROUNDS, WHOLE_ROUNDS = 8, 8
# As in consensus_node: tick length in seconds, and ticks between rounds or hellos.
TICK_S = 0.02
ROUND_TICKS = 10
ROUND_S = ROUND_TICKS * TICK_S


@value
class Case:
    """
    Parameters of one experiment.

    :param graph: a key of GRAPHS.
    :param loss: fraction of messages lost, per receiver.
    :param moving: whether the swarm is partitioned half of the time, at a different place each
        time.
    :param rounds_max: maximum number of rounds.
    :param real_max: for averaging, rounds of the real protocol before numpy (flows.py) continues
        the same sums, checking after every thousandth of the theoretical round count.
    """

    graph: str
    robots: int
    loss: float = 0.0
    moving: bool = False
    seed: int = 1
    rounds_max: int = 2000
    real_max: int = 2000


@value
class Found:
    """
    The result of one experiment.

    :param rounds: rounds until all robots converged; None if the limit was reached.
    :param theory: expected rounds without loss: from the graph's spectrum for averaging, and its
        diameter for exact mode.
    :param bytes_s: bytes sent per robot per second.
    """

    rounds: int | None
    theory: float
    bytes_s: float


class MovingCut:
    """A graph that is partitioned half of the time, at a different place each time."""

    def __init__(self, graph: Graph, random: Random) -> None:
        self._graph = graph
        self._random = random
        self._place = 0

    def before(self, step: int) -> int:
        """Return the first robot after the cut, or 0 if there is no cut; call once per round."""
        into = step % (CUT_ROUNDS + WHOLE_ROUNDS)
        if into == 0:
            self._place = self._random.randrange(1, len(self._graph))
        return self._place if into < CUT_ROUNDS else 0

    def at(self, step: int) -> Graph:
        """Return the connectivity graph of a round; call once per round."""
        place = self.before(step)
        if not place:
            return self._graph
        return cut(self._graph, [robot < place for robot in range(len(self._graph))])


def evidence(robots: int, random: Random) -> list[Floats]:
    """Return random evidence for each robot."""
    scale = EVIDENCE / math.sqrt(robots)
    return [bounded([random.gauss(0.0, scale) for _ in range(LABELS)]) for _ in range(robots)]


def central(rows: list[Floats]) -> Floats:
    """Return the result of centralized fusion."""
    return fuse(RULE, np.array(rows), np.ones(len(rows)))


# -- averaging ------------------------------------------------------------------------------------

# Hellos are sent less often than every round here, which only affects the run time.
HELLO_ROUNDS, SILENT_ROUNDS = 10, 60
SETTLE_ROUNDS = 45
# Number of partners that a robot serves per round.
SERVED = 8


def average(case: Case) -> Found:
    """Run the averaging mode."""
    random = Random(case.seed)
    graph = GRAPHS[case.graph](case.robots, random)
    swarm = Averages(
        graph,
        width(RULE, LABELS),
        case.seed,
        RadioFaults(loss=case.loss),
        hello_ticks=HELLO_ROUNDS,
        near_ticks=SILENT_ROUNDS,
        shares_max=SERVED,
        weigh=True,
    )
    for _ in range(SETTLE_ROUNDS):
        swarm.step()
    theory = expected_rounds(graph)
    rows = evidence(case.robots, random)
    truth = central(rows)
    for robot, row in enumerate(rows):
        swarm.put(robot, components(RULE, tuple(row), 1.0))
    before = swarm.weight()
    moving = MovingCut(graph, random)
    rounds = None
    step = 0
    while rounds is None and step < min(case.rounds_max, case.real_max):
        if case.moving:
            swarm.radio.graph = moving.at(step)
        swarm.step()
        step += 1
        if near((protocol.sums() for protocol in swarm.averages), truth):
            rounds = step
    after = swarm.weight()
    shares = (after.shares - before.shares) / case.robots / step
    hello = after.hellos / max(1, after.hello_count)
    if rounds is None and step < case.rounds_max:
        rounds = _flow(case, swarm, moving, step, theory, truth)
    return Found(rounds, theory, (shares + hello) / ROUND_S)


def _flow(
    case: Case, swarm: Averages, moving: MovingCut, step: int, theory: float, truth: Floats
) -> int | None:
    """Continue in numpy from a step; return the rounds until convergence, or None."""
    flows = Flows(swarm, SERVED)
    random = np.random.default_rng(case.seed)
    everything = np.ones(len(flows.targets), dtype=np.bool_)
    pace = max(1, round(theory / 1000))
    while step < case.rounds_max:
        arrive = everything
        if case.loss:
            arrive = random.random(len(everything)) >= case.loss
        place = moving.before(step) if case.moving else 0
        if place:
            arrive = arrive & ((flows.sources < place) == (flows.targets < place))
        flows.step(arrive)
        step += 1
        if step % pace == 0 and near(map(sums_of, flows.mass), truth):
            return step
    return None


def near(everybody: Iterable[Floats | None], truth: Floats) -> bool:
    """
    Return whether every robot's estimate is within NEAR of the truth.

    :param everybody: each robot's estimate of the sums.
    """
    for sums in everybody:
        found = None if sums is None else pooled(RULE, sums[:-1], LABELS)
        if found is None or float(np.abs(found[0] - truth).max()) > NEAR:
            return False
    return True


def expected_rounds(graph: Graph) -> float:
    """
    Return the expected loss-free rounds, from the averaging matrix's second eigenvalue.

    A robot keeps one of d + 1 parts and sends the others to its d partners. The error shrinks by
    that eigenvalue each round and must fall from 1 to NEAR / robots, because the error of the sum
    grows with the number of robots.
    """
    robots = len(graph)
    links: Graph = [set() for _ in graph]
    size = robots // 8 + 1
    masks = [sum(1 << other for other in near).to_bytes(size, 'little') for near in graph]
    names = [f'{robot:04}' for robot in range(robots)]
    for robot, near in enumerate(graph):
        known = Neighbours(names[robot], names, 1, 1)
        for other in near:
            known.on_hello(names[other], Hello(known.roster, 1, 1, masks[other]), 0)
        for name in partners(known, SERVED):
            links[robot].add(int(name))
            links[int(name)].add(robot)
    matrix = np.zeros((robots, robots))
    for robot, others in enumerate(links):
        for place in (robot, *others):
            matrix[place, robot] = 1.0 / (len(others) + 1)
    second = float(np.sort(np.abs(np.linalg.eigvals(matrix)))[-2])
    return math.log(robots / NEAR) / -math.log(second)


# -- exact ----------------------------------------------------------------------------------------

# While bytes are counted, each robot publishes new evidence at this interval.
RENEW_S = 1.0
COUNTED_S = 3.0


def relay(case: Case) -> Found:
    """Run the exact mode; a round is one tick, in which a message travels one hop."""
    random = Random(case.seed)
    graph = GRAPHS[case.graph](case.robots, random)
    swarm = Relays(graph, case.seed, RadioFaults(loss=case.loss), hello_ticks=ROUND_TICKS)
    for _ in range(3 * ROUND_TICKS):
        swarm.step()
    rows = evidence(case.robots, random)
    for robot, row in enumerate(rows):
        swarm.say(robot, BODIES.encode(Evidence(1, tuple(row.tolist()), 1.0, 0)))
    moving = MovingCut(graph, random)
    rounds = None
    step = 0
    while rounds is None and step < case.rounds_max:
        if case.moving:
            swarm.radio.graph = moving.at(step)
        swarm.step()
        step += 1
        if swarm.agree():
            rounds = step
    # Robots that hold the same items fuse them to bit-identical results.
    before = sum(swarm.bytes)
    ticks = round(COUNTED_S / TICK_S)
    period = round(RENEW_S / TICK_S)
    for tick in range(ticks):
        if case.moving:
            swarm.radio.graph = moving.at(step + tick)
        for robot in range(tick % period, case.robots, period):
            row = rows[robot]
            swarm.say(robot, BODIES.encode(Evidence(1, tuple(row.tolist()), 1.0, 0)))
        swarm.step()
    bytes_s = (sum(swarm.bytes) - before) / case.robots / COUNTED_S
    return Found(rounds, float(eccentricity(graph)), bytes_s)


def eccentricity(graph: Graph) -> int:
    """Return the maximum hop count between two robots."""
    most = 0
    for start in range(len(graph)):
        reached, edge, hops = {start}, {start}, 0
        while edge:
            edge = {other for each in edge for other in graph[each]} - reached
            reached |= edge
            hops += bool(edge)
        most = max(most, hops)
    return most
