"""
Cost of a leaderless decision in rounds, messages and bytes, for each liar strategy.

The robots come from simulation/adversary, with f = (n - 1) / 3 liars, on a network that delivers in
random order. The coin-following adversary is measured too. Byte counts exclude frame headers. A
simulated robot responds to every message; a real one batches several milliseconds of output into
one statement.

A sent message counts once, as with DDS multicast; a received message counts at each receiver. The
plot is build/agreement_rounds.png.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from bench.rows import row
from swarm_consensus.features.agreed.protocol.coin import FIXED
from swarm_consensus.features.agreed.protocol.messages import (
    DIGEST_BYTES,
    Message,
    Piece,
    Statement,
)
from swarm_consensus.simulation.adversary.arena import AdversaryRun, AgreementTrace
from swarm_consensus.simulation.adversary.checks import CheckedSwarm, PropertyCheck
from swarm_consensus.simulation.adversary.follow_coin import COIN_FOLLOWER
from swarm_consensus.simulation.adversary.liars import LIARS
from swarm_consensus.simulation.adversary.plan import AdversaryPlan
from swarm_consensus.simulation.adversary.words import CODEC, words

PLOT = Path('build/agreement_rounds.png')
NONE = 'none lies'
STRATEGIES = (NONE, *LIARS, COIN_FOLLOWER)
# Runs per strategy, by swarm size; larger swarms vary less and need fewer runs.
SIZES = {4: 20, 7: 10, 10: 5, 13: 3}
BALLOT_BYTES = 100
# Replaying old messages requires more than one epoch.
EPOCHS = {'replaying': 3}
KILOBYTE = 1000
LARGE_SIZES = (4, 7, 10)
# A robot sends echo, ready, support, aux and end for each of n values in the best case.
WORDS_MIN = 5
# One round in three has a random coin, and half of those make the robots converge regardless of the
# adversary: 2 x 3 rounds on average. One of the next two rounds, with coins 1 and 0, decides.
ROUNDS_EXPECTED = 2 * len(FIXED) + 2


class Meter(PropertyCheck):
    """Counts the messages that honest robots send."""

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self.messages = self.received = self.words = 0
        self.sent_bytes = self.received_bytes = self.piece_bytes = 0

    def said(self, robot: int, receivers: tuple[int, ...], message: Message) -> None:
        """Count a message."""
        size = len(CODEC.encode(message))
        self.messages += 1
        self.received += len(receivers)
        self.sent_bytes += size
        self.received_bytes += size * len(receivers)
        if isinstance(message, Piece):
            self.piece_bytes += size
        if isinstance(message, Statement):
            self.words += sum(1 for _ in words(message)) * len(receivers)


@dataclass(slots=True)
class Cost:
    """
    Mean cost of one decision.

    :param messages: messages sent by one honest robot.
    :param received: messages received by all robots together.
    :param words: value of `received` if each word were a separate message.
    """

    rounds: float = 0.0
    messages: float = 0.0
    received: float = 0.0
    words: float = 0.0
    sent_bytes: float = 0.0
    received_bytes: float = 0.0
    piece_bytes: float = 0.0


def rows() -> list[dict[str, Any]]:
    """Measure, draw, and return the rows."""
    costs = {
        (strategy, robots): cost(robots, strategy, BALLOT_BYTES, runs)
        for strategy in STRATEGIES
        for robots, runs in SIZES.items()
    }
    large = {robots: cost(robots, NONE, KILOBYTE, 3) for robots in LARGE_SIZES}
    draw(costs, large)
    made: list[dict[str, Any]] = []
    for (strategy, robots), each in costs.items():
        name = f'agreement, {robots} robots, liars: {strategy}'
        made += [
            row(f'{name}: rounds', each.rounds, 'rounds'),
            row(f'{name}: messages a robot sends', each.messages, 'messages'),
            row(f'{name}: sent by all', each.sent_bytes / 1e3, 'kB'),
            row(f'{name}: received by all', each.received_bytes / 1e3, 'kB'),
        ]
    for robots, each in large.items():
        name = f'agreement on 1 kB, {robots} robots'
        least, all_to_all = robots * KILOBYTE / 1e3, robots**2 * KILOBYTE / 1e3
        made += [
            row(f'{name}: values sent by all', each.piece_bytes / 1e3, 'kB', floor=least),
            row(f'{name}: all sent by all', each.sent_bytes / 1e3, 'kB', floor=least),
            row(f'{name}: received by all', each.received_bytes / 1e3, 'kB', floor=all_to_all),
        ]
    return made


def cost(robots: int, strategy: str, value_bytes: int, runs: int) -> Cost:
    """Return the mean cost over `runs` runs."""
    total = Cost()
    faults = (robots - 1) // 3
    for seed in range(1, runs + 1):
        plan = plan_of(robots, strategy, value_bytes)
        arena = AdversaryRun(seed, plan, AgreementTrace(), meters=(Meter,))
        report = arena.run()
        meter = arena.checks[-1]
        assert isinstance(meter, Meter)
        honest = robots - faults if plan.liars else robots
        decisions = runs * plan.epochs
        total.rounds += report.rounds / runs
        total.messages += meter.messages / honest / decisions
        total.received += meter.received / decisions
        total.words += meter.words / decisions
        total.sent_bytes += meter.sent_bytes / decisions
        total.received_bytes += meter.received_bytes / decisions
        total.piece_bytes += meter.piece_bytes / decisions
    return total


def plan_of(robots: int, strategy: str, value_bytes: int) -> AdversaryPlan:
    """Return a plan that uses only one strategy."""
    faults = (robots - 1) // 3
    follows = strategy == COIN_FOLLOWER
    name = 'silent' if follows else strategy
    return AdversaryPlan(
        robots=robots,
        faults=faults,
        lies=True,
        common=True,
        style=COIN_FOLLOWER if follows else 'random',
        liars={} if strategy == NONE else dict.fromkeys(range(faults), name),
        crashes={},
        restarts=0,
        restart_chance=0.0,
        loses=0.0,
        reach=1.0,
        epochs=EPOCHS.get(strategy, 1),
        apart=follows,
        value_bytes=(value_bytes,),
        piece_bytes=8192,
        tick_chance=0.0,
        tired_after=10**9,
    )


def draw(costs: dict[tuple[str, int], Cost], large: dict[int, Cost]) -> None:
    """Plot the measured costs against the theoretical ones."""
    import matplotlib

    matplotlib.use('Agg')
    from matplotlib import pyplot

    sizes = tuple(SIZES)
    figure, panels = pyplot.subplots(2, 2, figsize=(13, 10))
    rounds, messages, sent, values = panels.flat
    for strategy in STRATEGIES:
        style = 'k-o' if strategy == NONE else '-o'
        for axes, what in (
            (rounds, [costs[strategy, n].rounds for n in sizes]),
            (messages, [costs[strategy, n].received for n in sizes]),
            (sent, [costs[strategy, n].sent_bytes / 1e3 for n in sizes]),
        ):
            axes.plot(sizes, what, style, markersize=4, label=strategy)
    bound = [float(ROUNDS_EXPECTED)] * len(sizes)
    _theory(rounds, sizes, bound, 'theory: one agreement, any adversary, at most')
    together = [costs[NONE, n].words for n in sizes]
    messages.plot(sizes, together, 'k:', label='none lies, each word a message')
    cubic = [float(WORDS_MIN * n**3) for n in sizes]
    _theory(messages, sizes, cubic, r'theory: $5\,n^3$ words')
    once = [_once(n, BALLOT_BYTES) for n in sizes]
    _theory(sent, sizes, once, r'theory: $n\,|v| + 2\,n^2$ hashes')
    rounds.set(title='rounds of the longest agreement', ylabel='rounds', ylim=(0, 13))
    messages.set(title='messages received by all robots together', yscale='log', xscale='log')
    sent.set(
        title=f'sent by all robots, values of {BALLOT_BYTES} bytes',
        ylabel='kB', yscale='log', xscale='log',
    )  # fmt: skip
    for label, drawn in (
        ('values sent', [large[n].piece_bytes / 1e3 for n in LARGE_SIZES]),
        ('all sent', [large[n].sent_bytes / 1e3 for n in LARGE_SIZES]),
        ('all received', [large[n].received_bytes / 1e3 for n in LARGE_SIZES]),
    ):
        values.plot(LARGE_SIZES, drawn, '-o', label=label)
    for what, label in (
        ([n * KILOBYTE / 1e3 for n in LARGE_SIZES], r'bound $n\,|v|$'),
        ([n**2 * KILOBYTE / 1e3 for n in LARGE_SIZES], r'bound $n^2\,|v|$'),
    ):
        _theory(values, LARGE_SIZES, what, label)
    for power, label in ((0, r'$n\,|v| + 2\,n^2$ hashes'), (1, r'$n^2\,|v| + 2\,n^3$ hashes')):
        what = [_once(n, KILOBYTE) * n**power for n in LARGE_SIZES]
        values.plot(LARGE_SIZES, what, ':', color='grey', label=f'theory: {label}')
    values.set(title='values of 1 kB, none lies', ylabel='kB', yscale='log', xscale='log')
    for axes, places in ((rounds, sizes), (messages, sizes), (sent, sizes), (values, LARGE_SIZES)):
        axes.set(xlabel='robots')
        axes.set_xticks(places, [str(n) for n in places])
        axes.minorticks_off()
        axes.grid(alpha=0.3)
        axes.legend(fontsize=7, loc='upper left', ncols=2 if axes is rounds else 1)
    figure.suptitle('One leaderless decision, f = (n - 1) / 3 liars, a common coin')
    figure.tight_layout()
    PLOT.parent.mkdir(exist_ok=True)
    figure.savefig(PLOT, dpi=120)
    pyplot.close(figure)


def _once(robots: int, value_bytes: int) -> float:
    """Return the kB of all values plus one echo and one ready per robot and value."""
    return (robots * value_bytes + 2 * robots**2 * DIGEST_BYTES) / 1e3


def _theory(axes: Any, sizes: Sequence[int], values: Sequence[float], label: str) -> None:
    axes.plot(sizes, values, '--', color='grey', linewidth=1, label=label)
