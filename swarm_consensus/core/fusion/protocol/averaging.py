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

The number of robots is the ratio of the components `count` and `root`. Only the root, the first
live robot by name, contributes 1 to the latter. Heartbeats sent with the shares identify the root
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
from swarm_consensus.core.fusion.protocol.effects import FusionEffects, FusionSend
from swarm_consensus.core.fusion.protocol.messages import (
    AGE_US_MAX,
    SHARES_MAX,
    WIDTH_MAX,
    RelayedHeartbeat,
    Share,
    Shares,
)
from swarm_consensus.core.fusion.protocol.neighbours import Neighbours

_MASK = 2**64 - 1

Mass = NDArray[np.int64]

# Fixed-point value of 1; large enough that a millionth of it is still a million units.
UNIT = 2**32
ROOT_UNIT = 2**44
# The root counts as gone after ROOT_ROUNDS rounds, or ROOT_GAPS average gaps, without a new
# heartbeat. On a lossy path of h robots, a delayed heartbeat merges with the next, so arrivals are
# about sqrt(h) rounds apart, like coalescing random walks. This reaches 24 rounds after 300 robots
# at 30 % loss.
ROOT_ROUNDS = 30
ROOT_GAPS = 8
# Smoothing weights for a gap that is longer or shorter than the average.
_GAP_UP = 1 / 4
_GAP_DOWN = 1 / 16
# Length of the window for tracking the oldest input, in rounds of the root.
WINDOW_ROUNDS = 64
# Rounds for which the neighbourhood must be stable before links are created, and the maximum wait
# for that.
SETTLED_ROUNDS = 3
UNSETTLED_ROUNDS_MAX = 12
_ROOTS_REMEMBERED = 16


def edge_weight(first: int, second: int) -> int:
    """Return the symmetric weight of the edge between two robot indexes (splitmix64)."""
    low, high = (first, second) if first < second else (second, first)
    mixed = (low << 32 | high) * 0x9E3779B97F4A7C15 & _MASK
    mixed = (mixed ^ mixed >> 30) * 0xBF58476D1CE4E5B9 & _MASK
    mixed = (mixed ^ mixed >> 27) * 0x94D049BB133111EB & _MASK
    return mixed ^ mixed >> 31


def partners(neighbours: Neighbours, served: int) -> tuple[str, ...]:
    """
    Return the sorted neighbours to average with.

    Each edge has a random weight known to both ends. The heaviest edge of each triangle is dropped
    (the relative neighbourhood graph of Toussaint, 1980, with random weights as distances). The
    minimum spanning tree contains no such edge, so connectivity is preserved. In a complete graph
    of n robots, each keeps about 0.9 sqrt(n) random edges; in a grid, which has no triangles, it
    keeps all. If a robot can serve more partners per round, it also keeps its lightest remaining
    edges, which speeds up convergence.

    :param served: number of partners that a robot serves per round.
    """
    me = neighbours.indexes[neighbours.robot]
    hears = neighbours.neighbour_masks()
    mutual = [place for place, mask in hears.items() if mask >> me & 1]
    mutual.sort(key=lambda place: edge_weight(me, place))
    kept: list[int] = []
    others: list[int] = []
    lighter = 0
    for place in mutual:
        closed = _is_heaviest_in_triangle(me, place, lighter & hears[place], hears)
        (others if closed else kept).append(place)
        lighter |= 1 << place
    kept += others[: max(0, served - len(kept))]
    return tuple(sorted(neighbours.robots[place] for place in kept))


def _is_heaviest_in_triangle(me: int, place: int, common: int, hears: dict[int, int]) -> bool:
    """
    Return whether (me, place) is the heaviest edge of some triangle.

    :param common: robots that `place` hears and that have a lighter edge to `me`.
    """
    weight = edge_weight(me, place)
    while common:
        lowest = common & -common
        common ^= lowest
        third = lowest.bit_length() - 1
        if hears[third] >> place & 1 and edge_weight(third, place) < weight:
            return True
    return False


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
    root = int(mass[-1])
    if root <= 0:
        return None
    found = mass[:-1] / (root / ROOT_UNIT)
    found[:-1] /= UNIT
    found[-1] /= ROOT_UNIT
    return np.asarray(found, dtype=np.float64)


@dataclass(slots=True)
class FlowLink:
    """
    One end of a link.

    :ivar session: this end's session number, from 1; increases within a boot.
    :ivar peer_session: boot and session number of the other end; (0, 0) if unknown.
    :ivar is_open: whether the other end knows this session, so that mass can flow.
    :ivar outflow: cumulative flow to the partner in this session, mod 2^64.
    :ivar inflow: cumulative flow from the partner, as last reported.
    :ivar sequence: sequence number of the message that reported `got`.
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
    :ivar mass: one entry per component, then `count` and `root`.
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
        self._place = neighbours.indexes[neighbours.robot]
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
        # Averaging partners, and the neighbourhood version they were chosen for.
        self._partners: tuple[str, ...] = ()
        self._partners_of = -1
        self._changes = -1
        self._quiet_rounds = 0
        self._unsettled_rounds = 0
        self._root: RelayedHeartbeat = (self._place, config.incarnation, now)
        # Sender and time of the last new heartbeat from another root, which may be gone by now.
        self._sign_of = -1
        self._sign_at = now
        self._sign_gap = 0.0
        # Departed roots, with their last heartbeat.
        self._gone_roots: OrderedDict[int, tuple[int, int]] = OrderedDict()
        # Ages are stored as creation ticks; None if there is no input.
        self._born: int | None = None
        self._window = (self._place, -1)
        self._oldest: int | None = None
        self._oldest_before: int | None = None
        self._update_root_mass()

    # -- queries -----------------------------------------------------------------------------------

    @property
    def root(self) -> str:
        """Return the root robot as currently known here."""
        return self._neighbours.robots[self._root[0]]

    @property
    def input(self) -> Mass:
        """Return this robot's input."""
        return self._input

    def sums(self) -> NDArray[np.float64] | None:
        """
        Return the estimated sum of each component, and the number of robots with an input.

        :returns: shape (width + 1,), in units of 1; None if no root mass has arrived yet.
        """
        return sums_of(self.mass)

    def oldest_us(self) -> int:
        """Return the age of the oldest known input, or -1 if there is none."""
        born = (self._born, self._oldest, self._oldest_before)
        known = [each for each in born if each is not None]
        return (self._now - min(known)) * self.config.tick_us if known else -1

    def idle_ticks(self) -> int:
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
        self._born = None
        if vector is not None:
            new[:-2] = np.rint(vector * UNIT).astype(np.int64)
            new[-2] = ROOT_UNIT
            self._born = self._now - -(-age_us // self.config.tick_us)
        self.mass += new - self._input
        self._input = new

    def receive(self, sender: str, message: Shares) -> None:
        """Process shares from a neighbour."""
        neighbours = self._neighbours
        if message.roster != neighbours.roster or sender not in neighbours.indexes:
            self.dropped['OTHER_ROSTER'] += 1
            return
        neighbours.on_message(sender, self._now)
        self._hear_root(message)
        for share in message.shares:
            if share[0] == self._place:
                self._on_share(sender, message, share)

    def pass_time(self, ticks: int) -> None:
        """Advance time by `ticks`."""
        self._now += ticks

    # -- links ------------------------------------------------------------------------------------

    def _open_link(self, robot: str) -> FlowLink:
        zero: Mass = np.zeros(self._size, dtype=np.int64)
        link = self.links[robot] = FlowLink(next(self._sessions), zero, zero.copy())
        return link

    def _drop_link(self, robot: str) -> None:
        """Drop the link to a partner and reverse its flows."""
        self._reverse_flows(self.links.pop(robot))

    def _reverse_flows(self, link: FlowLink) -> None:
        self.mass += link.outflow - link.inflow
        link.outflow, link.inflow = np.zeros_like(link.outflow), np.zeros_like(link.inflow)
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
        told: Mass = np.array(flows, dtype=np.int64)
        self.mass += told - link.inflow
        link.inflow = told

    def _update_links(self) -> None:
        """Open links to new partners once the neighbourhood is stable; drop unreachable ones."""
        neighbours = self._neighbours
        for robot in [each for each in self.links if not neighbours.is_in_range(each)]:
            self._drop_link(robot)
        if neighbours.changes != self._changes:
            self._changes = neighbours.changes
            self._quiet_rounds = 0
        else:
            self._quiet_rounds += 1
        if self._partners_of != self._changes:
            self._unsettled_rounds += 1
            settled = self._quiet_rounds >= SETTLED_ROUNDS
            if settled or self._unsettled_rounds >= UNSETTLED_ROUNDS_MAX:
                self._partners = partners(neighbours, self.config.shares_max)
                self._partners_of = self._changes
                self._unsettled_rounds = 0
        for robot in self._partners:
            if robot not in self.links and neighbours.is_in_range(robot):
                self._open_link(robot)

    # -- root and oldest input ---------------------------------------------------------------------

    def _update_root_mass(self) -> None:
        """Set the `root` component to 1 at the root and 0 elsewhere."""
        wanted = ROOT_UNIT if self._root[0] == self._place else 0
        self.mass[-1] += wanted - int(self._input[-1])
        self._input[-1] = wanted

    def _hear_root(self, message: Shares) -> None:
        place, incarnation, beat = message.root
        newest = (incarnation, beat)
        if place < self._place and newest > self._gone_roots.get(place, (0, 0)):
            current = self._root
            if place < current[0] or (place == current[0] and newest > current[1:]):
                self._root = message.root
                self._note_sign(place)
                self._update_root_mass()
                self._advance()
        if (place, message.epoch) == self._window and message.oldest_us >= 0:
            born = self._now - message.oldest_us // self.config.tick_us
            self._oldest = born if self._oldest is None else min(self._oldest, born)

    @property
    def _patience(self) -> float:
        """Return the heartbeat timeout for the root, in ticks."""
        return max(ROOT_ROUNDS * self.config.round_ticks, ROOT_GAPS * self._sign_gap)

    def _note_sign(self, place: int) -> None:
        """Record a new heartbeat from a root."""
        if place == self._sign_of:
            # Cap the gap: a heartbeat that arrives after the timeout is not representative.
            gap = min(self._now - self._sign_at, self._patience)
            longer = gap - self._sign_gap
            self._sign_gap += longer * (_GAP_UP if longer > 0 else _GAP_DOWN)
        self._sign_of, self._sign_at = place, self._now

    def _advance(self) -> None:
        """Start a new oldest-age window when due, so that departed inputs age out."""
        window = (self._root[0], self._root[2] // (WINDOW_ROUNDS * self.config.round_ticks))
        if window != self._window:
            self._window = window
            self._oldest_before, self._oldest = self._oldest, self._born

    def _keep_root(self) -> None:
        if self._root[0] != self._place:
            if self._now - self._sign_at <= self._patience:
                return
            self._gone_roots[self._root[0]] = self._root[1:]
            self._gone_roots.move_to_end(self._root[0])
            if len(self._gone_roots) > _ROOTS_REMEMBERED:
                self._gone_roots.popitem(last=False)
        # A root's heartbeat counter is the number of ticks since its boot.
        self._root = (self._place, self.config.incarnation, self._now)
        self._update_root_mass()
        self._advance()

    # -- output ------------------------------------------------------------------------------------

    def take_effects(self) -> FusionEffects | None:
        """Return the messages to send now, or None."""
        if self._now < self._round_due:
            return None
        self._round_due = self._now + self.config.round_ticks
        self.rounds += 1
        self._update_links()
        self._keep_root()
        if self._born is not None:
            self._oldest = self._born if self._oldest is None else min(self._oldest, self._born)
        if not self.links:
            return None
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
        if self._oldest is not None:
            oldest = min((self._now - self._oldest) * self.config.tick_us, AGE_US_MAX)
        message = Shares(
            topic=self.config.topic,
            roster=self._neighbours.roster,
            incarnation=self.config.incarnation,
            sequence=self._sequence,
            root=self._root,
            epoch=self._window[1],
            oldest_us=oldest,
            shares=tuple(shares),
        )
        return FusionEffects((FusionSend(message, f'shares {self.config.topic}', tuple(served)),))
