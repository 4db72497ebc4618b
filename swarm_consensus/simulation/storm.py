"""
One seeded run: a swarm with clients and faults, which must converge after healing.

The invariants (checks/invariants.py) must hold during the faults. Afterwards the swarm must
recover: there is one leader, a proposal from every robot is committed (and agreed, if there are
agreed subjects), all robots have the same state, every request has a response, and the clients'
history is linearizable.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.quorum import has_quorum
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.values.events import NameTaken, Output
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.checks.invariant_checker import InvariantChecker
from swarm_consensus.simulation.clients import BUDGET_FACTOR, Clients
from swarm_consensus.simulation.nemesis import Nemesis
from swarm_consensus.simulation.observer import Observer, Observers
from swarm_consensus.simulation.plan import Plan, draw
from swarm_consensus.simulation.sharers import Sharers
from swarm_consensus.simulation.trace import Trace
from swarm_consensus.simulation.world import World

# Convergence timeout; a healed swarm normally converges within seconds.
HEALED_NS_MAX = 30 * SECOND
HEALED_STEP_NS = SECOND // 5


@value
class StormReport:
    """
    Statistics of a run that passed all checks.

    :param digest: hash of all events.
    :param robots: number of robots.
    :param troubles: names of the fault sources.
    :param steps: total number of robot steps.
    :param crashes: total number of crashes.
    :param committed: number of committed entries.
    :param term: the last term.
    :param operations: number of client operations in the history.
    :param outcomes: number of client operations per outcome.
    :param epochs: number of finished epochs of agreed subjects.
    :param shared: number of acknowledged changes to the shared state.
    :param settled: level up to which the shared state's history is settled.
    :param beyond_help: whether so many voters lost their logs that no leader can ever be elected.
    """

    seed: int
    digest: str
    robots: int
    troubles: tuple[str, ...]
    steps: int
    crashes: int
    committed: int
    term: int
    operations: int
    outcomes: dict[str, int]
    beyond_help: bool = False
    epochs: int = 0
    shared: int = 0
    settled: int = 0


class _Losses(Observer):
    """Observer that counts crashes and reports them to the clients."""

    def __init__(self) -> None:
        self.clients: Clients | None = None
        self.count = 0

    def crashed(self, now_ns: int, robot: str, where: str) -> None:
        """Count the crash and notify the clients."""
        self.count += 1
        if self.clients is not None:
            self.clients.lose(robot)


class Storm:
    """
    The run of one seed.

    :param trace: recorder of the run's events. Without one, the run is faster and has no digest.
    :param plan: run parameters; None derives them from the seed.
    """

    def __init__(self, seed: int, trace: Trace | None = None, plan: Plan | None = None) -> None:
        self._seed = seed
        self._trace = trace
        self._plan = plan or draw(seed)
        self._checker = InvariantChecker()
        self._losses = _Losses()
        traces = () if trace is None else (trace,)
        self.world = World(
            seed,
            self._plan.configs,
            listener=self._hear,
            observer=Observers(*traces, self._checker, self._losses),
            overhear=self._plan.overhear,
            keys=self._plan.dealt,
        )
        for robot, permille in zip(self.world.robots, self._plan.clocks, strict=True):
            self.world.skew(robot, permille)
        self._clients = Clients(self._plan, self.world, self._checker, seed)
        self._losses.clients = self._clients
        self._sharers = Sharers(
            self._plan.sharers, self.world, self._plan.think_ns, Random(f'{seed}/sharers')
        )

    def run(self) -> StormReport:
        """
        Run to the end.

        :raises InvariantBroken: an invariant is violated.
        :raises InvariantError: an internal invariant of a robot is violated.
        """
        world = self.world
        nemesis = Nemesis(self._seed, world, self._plan)
        nemesis.begin(self._plan.troubled_ns)
        self._clients.start()
        self._sharers.start()
        world.run(self._plan.troubled_ns)
        nemesis.heal()
        self._clients.stop()
        self._sharers.stop()
        beyond_help = self._is_beyond_help()
        if not beyond_help:
            self._agree()
        self._clients.history.check()
        if not (beyond_help and self._sharers.level):
            # The shared state needs no quorum, so check it even without a leader, unless it has
            # settlements, which require the log.
            self._share()
        facts = self._checker.facts
        return StormReport(
            seed=self._seed,
            digest='' if self._trace is None else self._trace.digest,
            robots=len(world.robots),
            troubles=nemesis.names,
            steps=world.steps,
            crashes=self._losses.count,
            committed=len(facts.committed),
            term=max(robot.term for robot in facts.robots.values()),
            operations=self._clients.history.size,
            outcomes=dict(self._clients.outcomes),
            beyond_help=beyond_help,
            epochs=self._checker.outcomes.epochs,
            shared=self._sharers.done,
            settled=self._sharers.level,
        )

    def _hear(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, NameTaken):
            raise InvariantBroken('names', f'{robot} gave up its name, but no other robot uses it')
        self._clients.hear(robot, output)
        self._sharers.hear(robot, output)

    # -- after healing -----------------------------------------------------------------------------

    def _agree(self) -> None:
        """Check that the healed swarm recovers within a generous timeout."""
        until_ns = self._healed_by_ns()
        self._wait(until_ns)
        self._clients.ask_everywhere()
        self._wait(until_ns)

    def _healed_by_ns(self) -> int:
        budgeted = bool(self._plan.configs[0].rate_per_peer)
        return self.world.now_ns + HEALED_NS_MAX * (BUDGET_FACTOR if budgeted else 1)

    def _share(self) -> None:
        """Check that the shared state converges and contains all acknowledged changes."""
        until_ns = self._healed_by_ns()
        while why := self._sharers.disagreement():
            if self.world.now_ns >= until_ns:
                raise InvariantBroken('shared state', why)
            self.world.run(self.world.now_ns + HEALED_STEP_NS)
        self._sharers.check()

    def _is_beyond_help(self) -> bool:
        """
        Return whether the membership of the longest log has no majority that kept its logs.

        Disk damage spares a quorum of the running robots, but a stopped robot may have a later
        membership on disk. In that case nothing may be committed until an operator restores a disk;
        entries already committed and reported are still checked.
        """
        probes = [
            robot.probe for robot in self._checker.facts.robots.values() if robot.probe is not None
        ]
        lost = {probe.name for probe in probes if probe.lost}
        membership = max(probes, key=lambda probe: probe.end).membership
        return not has_quorum(membership, set(membership.robots) - lost)

    def _wait(self, until_ns: int) -> None:
        while why := self._disagreement():
            if self.world.now_ns >= until_ns:
                raise InvariantBroken('convergence', f'not in time: {why}')
            self.world.run(self.world.now_ns + HEALED_STEP_NS)

    def _disagreement(self) -> str:
        """Return why the swarm has not converged, or '' if it has."""
        facts = self._checker.facts.robots
        leaders = [name for name, robot in facts.items() if robot.role is Role.LEADER]
        if len(leaders) != 1:
            return f'{len(leaders)} robots lead'
        probe = facts[leaders[0]].probe
        members = () if probe is None else probe.membership.robots
        if probe is not None and probe.membership.joint:
            # A current member may be leaving and will have to be added again.
            return 'the membership is changing'
        if out := [name for name in facts if name not in members]:
            return f'{out} are neither voters nor learners'
        stand = {
            name: (robot.applied, '' if robot.probe is None else robot.probe.digest)
            for name, robot in facts.items()
        }
        if len(set(stand.values())) != 1:
            return f'the robots have applied different logs: {stand}'
        hashes = {
            name: 0 if robot.probe is None else robot.probe.state_hash
            for name, robot in facts.items()
        }
        if len(set(hashes.values())) != 1:
            return f'the robots have settled different epochs: {hashes}'
        for name, robot in facts.items():
            if robot.probe is not None and name not in robot.probe.membership.robots:
                return f'{name} has not been readmitted to the log'
        if any(robot.probe is not None and robot.probe.stands_still for robot in facts.values()):
            return 'a robot has not noticed yet that there is room on its disk'
        if self._clients.open:
            return f'{self._clients.open} requests of clients have no answer'
        return ''


def run_seed(
    seed: int, lines_max: int = 0, wifi: bool = False
) -> tuple[StormReport | None, Exception | None, Trace]:
    """
    Run a seed.

    :param lines_max: maximum number of trace lines to keep.
    :returns: the report or the exception, and the trace.
    """
    trace = Trace(lines_max)
    try:
        return Storm(seed, trace, draw(seed, wifi)).run(), None, trace
    except Exception as error:  # noqa: BLE001 - whatever a seed breaks is its finding
        return None, error, trace
