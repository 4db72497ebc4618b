"""
Simulated users of the shared state, and its invariants after all faults are healed.

Users write at any running robot, regardless of faults, and record the acknowledgements. At the end,
all robots have byte-identical state: it contains every acknowledged write, lacks items removed by a
user who had seen them, and its counter is the sum of the increments. An acknowledged write may be
lost only if the acknowledging robot's disk was later damaged.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.shared_state.messages import SharedRequest, SharedResponse
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.world import World

COUNT = 'count'


@dataclass(slots=True)
class _Asked:
    """
    One requested change.

    :ivar told: whether the change was acknowledged.
    :ivar disks: number of times the robot's disk had been replaced by then.
    """

    robot: str
    operation: SharedOperation
    disks: int
    told: bool = False


class Sharers:
    """
    All shared state users of a run.

    :param count: number of users.
    :param think_ns: longest pause of a user between two changes.
    :param random: source of the users' random choices.
    :ivar done: number of acknowledged changes.
    """

    def __init__(self, count: int, world: World, think_ns: int, random: Random) -> None:
        self.done = 0
        self._count = count
        self._world = world
        self._think_ns = think_ns
        self._random = random
        self._asked: dict[int, _Asked] = {}
        self._removed: set[str] = set()
        self._ended = False

    def start(self) -> None:
        """Start all users."""
        for _ in range(self._count):
            self._think()

    def stop(self) -> None:
        """Stop issuing changes."""
        self._ended = True

    def _think(self) -> None:
        pause_ns = 1 + self._random.randrange(self._think_ns)
        self._world.at(self._world.now_ns + pause_ns, self._act)

    def _act(self) -> None:
        if self._ended:
            return
        robot = self._random.choice(self._world.robots)
        runtime = self._world.runtime(robot)
        if runtime is not None and not self._world.stalled(robot):
            self._ask(robot, self._change(Probe(runtime)))
        self._think()

    def _change(self, probe: Probe) -> SharedOperation:
        number = len(self._asked)
        choice = self._random.random()
        keys = [key for key in probe.shared_keys if key != COUNT]
        if choice < 0.2 and keys:
            return SharedOperation(Action.REMOVE, self._random.choice(keys))
        if choice < 0.5:
            return SharedOperation(Action.INCREMENT, COUNT, b'', self._random.randint(1, 3))
        action = self._random.choice([Action.PUT, Action.ASSIGN, Action.ADD, Action.GROW])
        return SharedOperation(action, f'k/{number}', b'%d' % number)

    def _ask(self, robot: str, operation: SharedOperation) -> None:
        key = len(self._asked)
        disks = self._world.disk(robot).replaced
        self._asked[key] = _Asked(robot, operation, disks)
        if operation.action is Action.REMOVE:
            # The removal may take effect without being acknowledged.
            self._removed.add(operation.key)
        self._world.put(robot, SharedRequest(key, operation, SECOND))

    def hear(self, robot: str, output: Output) -> None:
        """Handle an output of a robot."""
        if isinstance(output, SharedResponse) and output.status is Status.DECIDED:
            request = self._asked[output.key]
            request.told = True
            request.disks = self._world.disk(robot).replaced
            self.done += 1

    # -- after healing -----------------------------------------------------------------------------

    @property
    def _probes(self) -> list[Probe]:
        runtimes = (self._world.runtime(robot) for robot in self._world.robots)
        return [Probe(runtime) for runtime in runtimes if runtime is not None]

    @property
    def level(self) -> int:
        """Return the level to which history is settled."""
        return max(probe.shared_level for probe in self._probes)

    def disagreement(self) -> str:
        """Return a description of how the states differ, or '' if they are equal."""
        if not self._count:
            return ''
        probes = self._probes
        states = {probe.shared_state for probe in probes}
        if len(states) == 1:
            return ''
        levels = {probe.name: probe.shared_level for probe in probes}
        return f'the robots have {len(states)} different states, at the levels {levels}'

    def check(self) -> None:
        """
        Check the contents of the converged state.

        :raises InvariantBroken: an item is missing or unexpected.
        """
        if not self._count:
            return
        probe = self._probes[0]
        there = set(probe.shared_keys)
        least = most = 0
        for request in self._asked.values():
            operation = request.operation
            kept = request.told and self._world.disk(request.robot).replaced == request.disks
            if operation.action is Action.INCREMENT:
                least += operation.amount if kept else 0
                most += operation.amount
            elif operation.action is Action.REMOVE:
                continue
            elif kept and operation.key not in there | self._removed:
                raise InvariantBroken('shared state', f'{request} was acknowledged, and is gone')
        count = sum(item.count for item in probe.shared_items(COUNT))
        if not least <= count <= most:
            raise InvariantBroken(
                'shared state', f'the counter is {count}; acknowledged {least}, asked {most}'
            )
        self._hold_removed(there)

    def _hold_removed(self, there: set[str]) -> None:
        """Check that durably removed keys are absent."""
        if self.level:
            # A settlement may undo the removal of an item that its author had to rewrite.
            return
        for request in self._asked.values():
            kept = request.told and self._world.disk(request.robot).replaced == request.disks
            operation = request.operation
            if operation.action is Action.REMOVE and kept and operation.key in there:
                raise InvariantBroken('shared state', f'{request} was acknowledged, and is undone')
