"""A swarm with default settings on virtual time, for the simulated parts of the evaluation."""

from __future__ import annotations

from collections.abc import Sequence
import json
from typing import Any

from bench.load import VALUE
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.values.events import Output, StatusReport
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.in_process import CachingCodec
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.world import World

BITS_PER_SECOND = 20_000_000
# Time to elect a leader and settle: for a swarm of voters only, and for a larger one.
SMALL_START_S, START_S = 5, 15
REQUEST_NS = 2 * SECOND


class SimulatedSwarm:
    """
    Robots that share one radio channel and have had time to elect a leader.

    :param caching: decode a frame once for all robots, which is faster but distorts CPU figures.
    :param sections: further sections of swarm.yaml.
    :ivar acknowledged: time in ns at which each put succeeded, by its number.
    :ivar answered: time in ns of the first answer, by subject and robot.
    """

    def __init__(self, robots: int, seed: int, caching: bool = False, **sections: Any) -> None:
        self.acknowledged: dict[int, int] = {}
        self.answered: dict[tuple[str, str], int] = {}
        self._leaders: dict[int, str] = {}
        self._puts = 0
        text = json.dumps({'swarm': 'bench', 'robots': robots, **sections})
        configs = [each.config for each in settings_of(parse_swarm(text, 'bench.yaml'))]
        codec = CachingCodec() if caching else MESSAGES
        self.world = World(seed, configs, listener=self._listen, codec=codec)
        self.world.network.bits_per_second = BITS_PER_SECOND
        self.run(START_S if robots > 5 else SMALL_START_S)

    @property
    def leader(self) -> str:
        """Return the leader of the newest term."""
        return self._leaders[max(self._leaders)]

    @property
    def followers(self) -> Sequence[str]:
        """Return all other robots."""
        return [robot for robot in self.world.robots if robot != self.leader]

    def run(self, seconds: float) -> None:
        """Advance virtual time."""
        self.world.run(self.world.now_ns + round(seconds * SECOND))

    def put(self, robot: str) -> int:
        """Start a put of 100 bytes at a robot, and return its number."""
        self._puts += 1
        put = Put(f'key{self._puts}', VALUE)
        self.world.put(robot, KeyValueRequest(self._puts, put, '', REQUEST_NS))
        return self._puts

    def _listen(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, KeyValueResponse) and output.status.answered:
            self.acknowledged[output.key] = now_ns
        elif isinstance(output, DecisionMade) and output.decision.status.answered:
            self.answered.setdefault((output.decision.subject, robot), now_ns)
        elif isinstance(output, StatusReport) and output.status.role is Role.LEADER:
            self._leaders[output.status.term] = robot
