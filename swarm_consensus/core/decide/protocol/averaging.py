"""
The averaging mode: push-sum over cumulative flows, for swarms of any size.

Each robot holds a *mass* vector and gives part of it to its partners in each round. The ratio of
two components converges to the ratio of their sums over all robots (push-sum: Kempe, Dobra and
Gehrke, 2003). Messages carry the cumulative flow to the partner rather than the increment
(Hadjicostis, Vaidya and Dominguez-Garcia, 2016, section III), so loss, duplication and reordering
are harmless. Each side tracks a link's flow in both directions and reverses it when the partner is
gone (flow updating: Jesus, Baquero and Almeida, 2015; with mass distribution: Almeida et al.,
2017), so a robot's input leaves with it.

The tests check this invariant at each robot after every step:

    mass = input - all that flowed out + all that flowed in, over its links,

Also, one end's inflow equals the other end's outflow at some time in the same session. If sessions
agree, the total mass, including mass in flight, therefore equals the sum of the inputs exactly.
Values are fixed-point integers, and flows are counted mod 2^64 because only their much smaller
differences matter.

Both ends of a link number their *sessions*, and a flow counts only in a session that both know. A
robot that drops a link or restarts opens a new session, and the partner then reverses the old flow.
Input changes are added as differences.

The last component is the push-sum *weight*, by which the others are divided. Only the root, the
first live robot by name, contributes 1 to it, so the ratios are sums and not averages. The
component `count` thus gives the number of robots. Heartbeats sent with the shares identify the root
and reveal its failure. Messages have a constant size: with many partners, each round serves a
subset in turn.
"""

from __future__ import annotations

from collections import Counter, OrderedDict
from collections.abc import Iterator
from dataclasses import dataclass
from random import Random

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.protocol.effects import FusionSend
from swarm_consensus.core.decide.protocol.messages import (
    AGE_US_MAX,
    SHARES_MAX,
    WIDTH_MAX,
    Share,
    Shares,
)
from swarm_consensus.core.decide.protocol.neighbours import Neighbours
from swarm_consensus.core.decide.protocol.partners import PartnerSelection
from swarm_consensus.core.decide.protocol.root import OldestInput, RootElection

Mass = NDArray[np.int64]

# Fixed-point value of 1; large enough that a millionth of it is still a million units.
UNIT = 2**32
# The same for `count` and the push-sum weight.
COUNT_UNIT = 2**44


@value
class AveragingConfig:
    """
    Averaging settings of one robot.

    :param topic: topic being averaged.
    :param incarnation: incarnation of this boot.
    :param width: number of input components.
    :param tick_us: length of a tick.
    :param round_ticks: interval between rounds.
    :param shares_max: maximum number of partners served per round.
    :raises ValueError: a setting is out of range.
    """

    topic: str
    incarnation: int
    width: int
    tick_us: int
    round_ticks: int = 10
    shares_max: int = 8

    def __post_init__(self) -> None:
        if not 1 <= self.width <= WIDTH_MAX - 2 or not 1 <= self.shares_max <= SHARES_MAX:
            raise ValueError(
                f'width must be from 1 to {WIDTH_MAX - 2}, shares_max to {SHARES_MAX}: {self}'
            )
        if min(self.tick_us, self.round_ticks) < 1:
            raise ValueError(f'times must be above 0: {self}')


def sums_of(mass: Mass) -> NDArray[np.float64] | None:
    """Return the sums estimated from a robot's mass (see `Averaging.sums`)."""
    weight = int(mass[-1])
    if weight <= 0:
        return None
    sums = mass[:-1] / (weight / COUNT_UNIT)
    sums[:-1] /= UNIT
    sums[-1] /= COUNT_UNIT
    return np.asarray(sums, dtype=np.float64)


@dataclass(slots=True)
class FlowLink:
    """
    One end of a link.

    :ivar session: this end's session number, from 1; increases within a boot.
    :ivar peer_session: boot and session number of the other end; (0, 0) if unknown.
    :ivar is_open: whether the other end knows this session, so that mass can flow.
    :ivar outflow: cumulative flow to the partner in this session, mod 2^64.
    :ivar inflow: cumulative flow from the partner, as last reported.
    :ivar sequence: sequence number of the message that reported `inflow`.
    """

    session: int
    outflow: Mass
    inflow: Mass
    peer_session: tuple[int, int] = (0, 0)
    is_open: bool = False
    sequence: int = 0


class Averaging:
    """
    The average of one topic at one robot.

    :param neighbours: the robots in radio range.
    :param sessions: source of link session numbers, unique within this boot.
    :param now: ticks since the boot.
    :ivar mass: one entry per component, then `count` and the push-sum weight.
    :ivar links: links by partner.
    :ivar dropped: number of invalid messages from peers, by reason.
    """

    def __init__(
        self,
        config: AveragingConfig,
        neighbours: Neighbours,
        random: Random,
        sessions: Iterator[int],
        now: int = 0,
    ) -> None:
        self.config = config
        self._neighbours = neighbours
        self._index = neighbours.indexes[neighbours.robot]
        self._size = config.width + 2
        self._input: Mass = np.zeros(self._size, dtype=np.int64)
        self.mass: Mass = np.zeros(self._size, dtype=np.int64)
        self.links: OrderedDict[str, FlowLink] = OrderedDict()
        self.dropped: Counter[str] = Counter()
        self._now = now
        self._round_due = now + random.randrange(config.round_ticks)
        self._sessions = sessions
        self._sequence = 0
        self.rounds = 0
        self._partners = PartnerSelection(neighbours, config.shares_max)
        self._root = RootElection(self._index, config.incarnation, config.round_ticks, now)
        self._oldest = OldestInput(self._index)
        self._update_weight()

    # -- queries -----------------------------------------------------------------------------------

    @property
    def root(self) -> str:
        """Return the root robot as currently known here."""
        return self._neighbours.robots[self._root.index]

    @property
    def input(self) -> Mass:
        """Return this robot's input."""
        return self._input

    def sums(self) -> NDArray[np.float64] | None:
        """
        Return the estimated sum of each component, and the number of robots with an input.

        :returns: shape (width + 1,), in units of 1; None while the push-sum weight is not positive.
        """
        return sums_of(self.mass)

    def oldest_input_age_us(self) -> int:
        """Return the age of the oldest known input, or -1 if there is none."""
        born = self._oldest.creation_tick()
        return -1 if born is None else (self._now - born) * self.config.tick_us

    def ticks_until_due(self) -> int:
        """Return the number of ticks (at least 1) until the next round."""
        return max(1, self._round_due - self._now)

    # -- inputs -----------------------------------------------------------------------------------

    def set_input(self, vector: NDArray[np.float64] | None, age_us: int = 0) -> None:
        """
        Set this robot's input; the difference is added to its mass.

        :param vector: shape (width,), in units of 1; None for no input, so the robot is not
            counted.
        """
        new: Mass = np.zeros(self._size, dtype=np.int64)
        new[-1] = self._input[-1]
        self._oldest.own = None
        if vector is not None:
            new[:-2] = np.rint(vector * UNIT).astype(np.int64)
            new[-2] = COUNT_UNIT
            self._oldest.own = self._now - -(-age_us // self.config.tick_us)
        self.mass += new - self._input
        self._input = new

    def receive(self, sender: str, message: Shares) -> None:
        """Process shares from a neighbour."""
        neighbours = self._neighbours
        if message.roster != neighbours.roster or sender not in neighbours.indexes:
            self.dropped['OTHER_ROSTER'] += 1
            return
        neighbours.on_message(sender, self._now)
        if self._root.on_heartbeat(message.root, self._now):
            self._on_root_heartbeat()
        if message.oldest_us >= 0:
            root_index, _, _ = message.root
            born = self._now - message.oldest_us // self.config.tick_us
            self._oldest.record(root_index, message.epoch, born)
        for share in message.shares:
            receiver, *_ = share
            if receiver == self._index:
                self._on_share(sender, message, share)

    def pass_time(self, ticks: int) -> None:
        """Advance time by `ticks`."""
        self._now += ticks

    # -- links ------------------------------------------------------------------------------------

    def _open_link(self, robot: str) -> FlowLink:
        zero: Mass = np.zeros(self._size, dtype=np.int64)
        link = FlowLink(next(self._sessions), zero, zero.copy())
        self.links[robot] = link
        return link

    def _drop_link(self, robot: str) -> None:
        """Drop the link to a partner and reverse its flows."""
        self._reverse_flows(self.links.pop(robot))

    def _reverse_flows(self, link: FlowLink) -> None:
        self.mass += link.outflow - link.inflow
        link.outflow = np.zeros_like(link.outflow)
        link.inflow = np.zeros_like(link.inflow)
        link.is_open = False
        link.sequence = 0

    def _on_share(self, sender: str, message: Shares, share: Share) -> None:
        _, session, my_boot, my_session, flows = share
        if not self._neighbours.is_in_range(sender):
            return
        theirs = (message.incarnation, session)
        link = self.links.get(sender)
        if link is not None and theirs < link.peer_session:
            return
        if link is None:
            link = self._open_link(sender)
        if theirs > link.peer_session:
            # The partner started a new session and has forgotten earlier flows. This end keeps its
            # session number, or both ends would restart forever.
            self._reverse_flows(link)
            link.peer_session = theirs
        if (my_boot, my_session) != (self.config.incarnation, link.session):
            return
        link.is_open = True
        if message.sequence <= link.sequence:
            return
        if len(flows) != self._size:
            self.dropped['WRONG_WIDTH'] += 1
            return
        link.sequence = message.sequence
        inflow: Mass = np.array(flows, dtype=np.int64)
        self.mass += inflow - link.inflow
        link.inflow = inflow

    def _update_links(self) -> None:
        """Open links to new partners once the neighbourhood is stable; drop unreachable ones."""
        neighbours = self._neighbours
        for robot in [partner for partner in self.links if not neighbours.is_in_range(partner)]:
            self._drop_link(robot)
        for robot in self._partners.select_for_round():
            if robot not in self.links and neighbours.is_in_range(robot):
                self._open_link(robot)

    # -- root and oldest input ---------------------------------------------------------------------

    def _on_root_heartbeat(self) -> None:
        self._update_weight()
        self._oldest.enter_window(self._root.index, self._root.epoch)

    def _update_weight(self) -> None:
        """Set the input of the push-sum weight to 1 at the root and 0 elsewhere."""
        wanted = COUNT_UNIT if self._root.index == self._index else 0
        self.mass[-1] += wanted - int(self._input[-1])
        self._input[-1] = wanted

    # -- output ------------------------------------------------------------------------------------

    def take_effects(self) -> list[FusionSend]:
        """Return the messages to send now."""
        if self._now < self._round_due:
            return []
        self._round_due = self._now + self.config.round_ticks
        self.rounds += 1
        self._update_links()
        root = self._root
        if root.claim_if_vacant(self._now):
            self._on_root_heartbeat()
        self._oldest.record(root.index, root.epoch, self._oldest.own)
        if not self.links:
            return []
        served = list(self.links)[: self.config.shares_max]
        flowing = [self.links[robot] for robot in served if self.links[robot].is_open]
        if flowing:
            part = self.mass // (len(flowing) + 1)
            for link in flowing:
                link.outflow += part
            self.mass -= part * len(flowing)
        places = self._neighbours.indexes
        shares: list[Share] = []
        for robot in served:
            link = self.links[robot]
            self.links.move_to_end(robot)
            shares.append(
                (places[robot], link.session, *link.peer_session, tuple(link.outflow.tolist()))
            )
        self._sequence += 1
        oldest = -1
        if self._oldest.in_window is not None:
            oldest = min((self._now - self._oldest.in_window) * self.config.tick_us, AGE_US_MAX)
        message = Shares(
            topic=self.config.topic,
            roster=self._neighbours.roster,
            incarnation=self.config.incarnation,
            sequence=self._sequence,
            root=(root.index, root.incarnation, root.beat),
            epoch=root.epoch,
            oldest_us=oldest,
            shares=tuple(shares),
        )
        return [FusionSend(message, f'shares {self.config.topic}', tuple(served))]
