"""Relaying robots on a radio graph; one tick is one radio round."""

from __future__ import annotations

from random import Random

from swarm_consensus.core.decide.protocol.messages import Hello, Items, RelayItem, Vector
from swarm_consensus.core.decide.protocol.relay import Relay
from swarm_consensus.core.decide.protocol.relay_records import FOR_EVER, RelayConfig
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_testing.simulations.fusion.graphs import Graph
from swarm_testing.simulations.fusion.radio import Radio, RadioFaults

TICK_US = 20_000
TOPIC = 'sign'


class Relays:
    """
    Robots r0000, r0001, ..., each with a relay.

    :ivar bytes: bytes sent by each robot, measured with the real codec and excluding frame headers.
    """

    def __init__(self, graph: Graph, seed: int, faults: RadioFaults, *, hello_ticks: int) -> None:
        random = Random(seed)
        self.names = tuple(f'r{n:04}' for n in range(len(graph)))
        self.radio: Radio[Hello | Items | Vector] = Radio(graph, faults, random)
        self.bytes = [0] * len(graph)
        self._sequence = 0
        self.relays = [
            Relay(
                RelayConfig(name, self.names, 1, TICK_US, hello_ticks=hello_ticks),
                Random(random.getrandbits(64)),
                lambda item: FOR_EVER,
            )
            for name in self.names
        ]

    def say(self, robot: int, body: bytes) -> None:
        """Publish a new item from a robot."""
        self._sequence += 1
        self.relays[robot].publish(RelayItem(self.names[robot], 1, self._sequence, TOPIC, body))

    def step(self) -> None:
        """Run one round."""
        for receiver, sender, message in self.radio.next_round():
            self.relays[receiver].receive(self.names[sender], message)
        for robot, relay in enumerate(self.relays):
            relay.pass_time(1)
            for send in relay.take_effects():
                assert isinstance(send.message, (Hello, Items, Vector))
                self.bytes[robot] += len(MESSAGES.encode(send.message, send.to))
                self.radio.send(robot, send.message)

    def agree(self) -> bool:
        """Return whether all robots hold the newest item of every robot."""
        first = self.relays[0]
        digest = first.digest(TOPIC)
        if any(relay.digest(TOPIC) != digest for relay in self.relays):
            return False
        held = first.live_items(TOPIC)
        return all(
            name in held and held[name].version == relay.live_items(TOPIC)[name].version
            for name, relay in zip(self.names, self.relays, strict=True)
        )
