"""Radio faults: packet loss, small MTUs, congestion and broken links."""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.simulation.nemesis.trouble import Trouble
from swarm_consensus.simulation.network import MTU, Faults
from swarm_consensus.simulation.wifi import GAP_NS
from swarm_consensus.simulation.world import World


class Weather(Trouble):
    """Varying frame loss, duplication, delay and reordering."""

    def strike(self) -> None:
        """Choose new loss, duplication and delay settings."""
        choice = self.random.choice
        self.world.network.faults = Faults(
            loss=choice([0, 0, 0.02, 0.1, 0.3]),
            duplication=choice([0, 0, 0.1, 0.3]),
            delay_max_ns=choice([1, 1, 5, 30, 100]) * MILLISECOND,
            wifi=self.world.network.faults.wifi,
        )
        self.note(f'weather: {self.world.network.faults}')

    def heal(self) -> None:
        """Restore a fault-free radio."""
        super().heal()
        self.world.network.faults = Faults()


class Wifi(Trouble):
    """Enables the Wi-Fi model and injects roaming gaps. `Weather` varies the mean loss."""

    def __init__(self, world: World, random: Random) -> None:
        super().__init__(world, random)
        world.network.faults = Faults(loss=random.choice([0.02, 0.1, 0.3]), wifi=True)

    def strike(self) -> None:
        """Begin a roaming gap of one robot."""
        victim, now_ns, gap_ns = self.victim(), self.world.now_ns, self.random.randint(*GAP_NS)
        self.world.network.roam(victim, now_ns, now_ns + gap_ns)
        self.note(f'{victim} roams for {gap_ns // MILLISECOND} ms')

    def heal(self) -> None:
        """Restore a fault-free radio."""
        super().heal()
        self.world.network.faults = Faults()


class SmallMtus(Trouble):
    """A small MTU: on all robots it multiplies fragments, on one it drops large packets."""

    def strike(self) -> None:
        """Change the MTU of the radio or of one robot."""
        network = self.world.network
        if self.random.random() < 0.5:
            network.mtu, network.mtus = self.random.choice([576, 1_280, MTU]), {}
        else:
            network.mtu, network.mtus = MTU, {self.victim(): self.random.choice([1_280, 1_400])}
        self.note(f'MTU: {network.mtu}, except {network.mtus}')

    def heal(self) -> None:
        """Restore the default MTU."""
        super().heal()
        self.world.network.mtu, self.world.network.mtus = MTU, {}


class Congestion(Trouble):
    """A slow channel that all robots share, so that frames wait and queues overflow."""

    def strike(self) -> None:
        """Change the capacity of the channel and the length of the queues."""
        network = self.world.network
        megabits = self.random.choice([1, 2, 6, 20])
        network.bits_per_second = megabits * 1_000_000
        network.queue_packets = self.random.choice([16, 64, 256])
        self.note(f'channel: {megabits} Mbit/s, queues of {network.queue_packets} packets')

    def heal(self) -> None:
        """Remove the limit."""
        super().heal()
        self.world.network.bits_per_second = 0


class Cuts(Trouble):
    """Temporary two-way or one-way partitions."""

    def strike(self) -> None:
        """Replace the current partition with a random new one."""
        network, robots = self.world.network, self.world.robots
        network.mend()
        kind = self.random.choice(['halves', 'halves', 'alone', 'pair', 'deaf', 'mute', 'bridge'])
        victim = self.victim()
        others = [robot for robot in robots if robot != victim]
        if kind == 'halves':
            side = [robot for robot in robots if self.random.random() < 0.5]
            network.split([side, [robot for robot in robots if robot not in side]])
        elif kind == 'alone':
            network.split([[victim], others])
        elif kind == 'pair' and others:
            # A leader with one follower: its entries reach only a few robots, so their fate is
            # undecided.
            friend = self.random.choice(others)
            network.split([[victim, friend], [robot for robot in others if robot != friend]])
        elif kind == 'bridge' and len(others) > 1:
            # Two halves, with only one robot in range of both.
            half = len(others) // 2
            network.split([others[:half], others[half:]])
        for other in others:
            if kind == 'deaf':
                network.cut_one_way(other, victim)
            elif kind == 'mute':
                network.cut_one_way(victim, other)
        self.note(f'cut: {kind}, {victim}')
        self.later(self.milliseconds(50, 1500), self._mend)

    def _mend(self) -> None:
        self.note('cuts mended')
        self.world.network.mend()

    def heal(self) -> None:
        """Restore all links."""
        super().heal()
        self.world.network.heal()


class Gaps(Trouble):
    """A fault that cuts one link in one or both directions, often long enough for rerouting."""

    def strike(self) -> None:
        """Cut a link and restore the previously cut one."""
        victim = self.victim()
        others = [robot for robot in self.world.robots if robot != victim]
        if not others:
            return
        other = self.random.choice(others)
        links = [(victim, other), (other, victim)]
        ways = self.random.choice([links[:1], links[1:], links])
        self.world.network.miss(ways)
        self.note(f'missing: {" and ".join(f"{one} to {to}" for one, to in ways)}')
        self.later(self.milliseconds(200, 5000), self._mend)

    def _mend(self) -> None:
        self.note('no link is missing')
        self.world.network.miss(())


class Clogs(Trouble):
    """A fault that makes links delay all frames for a while, then release them in a burst."""

    def strike(self) -> None:
        """Clog one link, or all links of a robot one after another (swizzle-clogging)."""
        network, robots = self.world.network, self.world.robots
        if len(robots) < 2:
            return
        now_ns = self.world.now_ns
        victim = self.victim()
        others = [robot for robot in robots if robot != victim]
        if self.random.random() < 0.5:
            others = [self.random.choice(others)]
        self.note(f'clogged: {victim} with {", ".join(others)}')
        for other in others:
            until_ns = now_ns + self.milliseconds(50, 1000)
            ways = self.random.choice([1, 2, 3])
            if ways & 1:
                network.clog(victim, other, until_ns)
            if ways & 2:
                network.clog(other, victim, until_ns)
