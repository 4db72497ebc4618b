"""Averaging robots on a radio graph; one tick is one radio round."""

from __future__ import annotations

from dataclasses import dataclass, replace
import itertools
from random import Random

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.decide.protocol.averaging import Averaging, AveragingConfig
from swarm_consensus.core.decide.protocol.messages import Hello, Shares
from swarm_consensus.core.decide.protocol.relay import KNOWN, Relay
from swarm_consensus.core.decide.protocol.relay_records import RelayConfig
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_testing.simulations.fusion.graphs import Graph
from swarm_testing.simulations.fusion.radio import Radio, RadioFaults

TICK_US = 1_000
TOPIC = 'sign'


@dataclass(slots=True)
class Weight:
    """
    Bytes sent, measured with the real codec and excluding frame headers.

    :ivar shares: bytes of the shares of all robots.
    :ivar hellos: bytes of the hellos of all robots.
    """

    shares: int = 0
    hellos: int = 0
    hello_count: int = 0


class Averages:
    """
    Robots r0000, r0001, ..., each with an average and a relay for its hellos.

    :param width: number of components of an input.
    :param weigh: whether to count the bytes sent.
    :ivar inputs: input of each robot, or None.
    :ivar up: whether each robot is running.
    """

    def __init__(
        self,
        graph: Graph,
        width: int,
        seed: int,
        faults: RadioFaults,
        *,
        hello_ticks: int = 2,
        near_ticks: int = 30,
        shares_max: int = 8,
        weigh: bool = False,
    ) -> None:
        self.random = Random(seed)
        self.width = width
        self.names = tuple(f'r{n:04}' for n in range(len(graph)))
        self.places = {name: place for place, name in enumerate(self.names)}
        self.radio: Radio[Hello | Shares] = Radio(graph, faults, self.random)
        self.inputs: list[NDArray[np.float64] | None] = [None] * len(graph)
        self.boots = [1] * len(graph)
        self.up = [True] * len(graph)
        self._weight = Weight()
        self._weigh = weigh
        self._ticks = (hello_ticks, near_ticks)
        self._shares_max = shares_max
        self.relays: list[Relay] = []
        self.averages: list[Averaging] = []
        for robot in range(len(graph)):
            relay, average = self._boot(robot)
            self.relays.append(relay)
            self.averages.append(average)

    def _boot(self, robot: int) -> tuple[Relay, Averaging]:
        hello_ticks, near_ticks = self._ticks
        config = RelayConfig(
            self.names[robot],
            self.names,
            self.boots[robot],
            TICK_US,
            hello_ticks=hello_ticks,
            idle_ticks=hello_ticks,
            near_ticks=near_ticks,
            far_ticks=2 * near_ticks,
        )
        relay = Relay(config, Random(self.random.getrandbits(64)), lambda item: KNOWN)
        average = Averaging(
            AveragingConfig(TOPIC, self.boots[robot], self.width, TICK_US, 1, self._shares_max),
            relay.neighbours,
            Random(self.random.getrandbits(64)),
            itertools.count(1),
        )
        return relay, average

    def reboot(self, robot: int) -> None:
        """Restart a robot, keeping only its boot count."""
        self.boots[robot] += 1
        self.relays[robot], self.averages[robot] = self._boot(robot)
        self.inputs[robot] = None
        self.up[robot] = True

    def stop(self, robot: int) -> None:
        """Stop a robot."""
        self.up[robot] = False
        self.inputs[robot] = None

    def put(self, robot: int, vector: NDArray[np.float64] | None, age_us: int = 0) -> None:
        """Replace a robot's input."""
        self.inputs[robot] = vector
        self.averages[robot].set_input(vector, age_us)

    def step(self) -> None:
        """Run one round."""
        for receiver, sender, message in self.radio.next_round():
            if not self.up[receiver]:
                continue
            if isinstance(message, Shares):
                self.averages[receiver].receive(self.names[sender], message)
            else:
                self.relays[receiver].receive(self.names[sender], message)
        for robot, up in enumerate(self.up):
            if up:
                self._speak(robot)

    def _speak(self, robot: int) -> None:
        for protocol in (self.relays[robot], self.averages[robot]):
            protocol.pass_time(1)
            for send in protocol.take_effects():
                assert isinstance(send.message, (Hello, Shares))
                if self._weigh:
                    size = len(MESSAGES.encode(send.message, send.to))
                    if isinstance(send.message, Shares):
                        self._weight.shares += size
                    else:
                        self._weight.hellos += size
                        self._weight.hello_count += 1
                to = {self.places[name] for name in send.to}
                self.radio.send(robot, send.message, to)

    def weight(self) -> Weight:
        """Return the bytes sent so far, if `weigh` is set."""
        return replace(self._weight)

    def truth(self, robots: set[int]) -> NDArray[np.float64]:
        """Return the sums over some robots, and how many of them have an input."""
        total = np.zeros(self.width + 1)
        for robot in robots:
            vector = self.inputs[robot]
            if vector is not None:
                total[:-1] += vector
                total[-1] += 1
        return total

    def error(self, robots: set[int]) -> float:
        """Return the largest error in the given robots' estimates of their true sums."""
        truth = self.truth(robots)
        worst = 0.0
        for robot in robots:
            sums = self.averages[robot].sums()
            if sums is None:
                return float('inf')
            worst = max(worst, float(np.abs(sums - truth).max()))
        return worst
