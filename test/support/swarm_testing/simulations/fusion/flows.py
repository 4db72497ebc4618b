"""
A fast numpy continuation of `Averages` that computes the same sums.

On a long graph, averaging takes hundreds of thousands of rounds, and the real protocol runs about
twenty per second with a thousand robots. Once the links are stable and all robots know the same
root, a round is a few integer sums, which this module computes for all robots together. It copies
the exact mass and flows of a running swarm; tests check that it matches that swarm as long as no
robot joins or leaves.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.decide.protocol.averaging import FlowLink, Mass
from swarm_consensus.core.decide.protocol.messages import Shares
from swarm_testing.simulations.fusion.averages import Averages


class Flows:
    """
    The vectorized averaging state of a swarm.

    :param swarm: the swarm to copy; it is not modified.
    :param shares_max: number of partners that a robot serves per round.
    :raises ValueError: the links are not stable: robots know different roots, a link is not open at
        both ends, or a robot has no partners or too many to serve in one round.
    :ivar mass: mass of each robot; shape (robots, components).
    :ivar sources: sender of each flow; shape (flows,).
    :ivar targets: receiver of each flow, in ascending order.
    """

    def __init__(self, swarm: Averages, shares_max: int) -> None:
        averages, names = swarm.averages, swarm.names
        flows = sorted(
            (target, swarm.places[name])
            for target, average in enumerate(averages)
            for name in average.links
        )
        self.targets = np.array([target for target, _ in flows], dtype=np.int64)
        self.sources = np.array([source for _, source in flows], dtype=np.int64)
        degrees = np.bincount(self.targets, minlength=len(averages))
        if not degrees.all() or degrees.max() > shares_max:
            raise ValueError(f'a robot has no partners, or more than {shares_max}')
        if len({average.root for average in averages}) > 1:
            raise ValueError('the robots know different roots')
        given = [averages[source].links.get(names[target]) for target, source in flows]
        taken = [averages[target].links.get(names[source]) for target, source in flows]
        self.mass: Mass = np.array([average.mass for average in averages])
        self._out = np.array([link.outflow for link in _open(given)])
        self._got = np.array([link.inflow for link in _open(taken)])
        # The flows of one target are contiguous, and every robot has at least one.
        self._firsts = np.flatnonzero(np.diff(self.targets, prepend=-1))
        # Use a scalar if all robots have the same degree: numpy divides by it much faster.
        parts = degrees + 1
        alike = bool((parts == parts[0]).all())
        self._parts: NDArray[np.int64] | int = int(parts[0]) if alike else parts[:, np.newaxis]
        under_way = {
            (receiver, sender)
            for receiver, sender, message in swarm.radio.arriving()
            if isinstance(message, Shares)
        }
        self._arrive = np.array([[flow in under_way] for flow in flows])

    def step(self, arrive: NDArray[np.bool_]) -> None:
        """
        Run one round.

        :param arrive: mask of the flows whose messages from this round arrive in the next; shape
            (flows,).
        """
        told = np.where(self._arrive, self._out, self._got)
        self.mass += np.add.reduceat(told - self._got, self._firsts)
        self._got = told
        part = self.mass // self._parts
        self._out += part[self.sources]
        self.mass -= part * (self._parts - 1)
        self._arrive = arrive[:, np.newaxis]


def _open(links: Sequence[FlowLink | None]) -> list[FlowLink]:
    found = [link for link in links if link is not None and link.is_open]
    if len(found) < len(links):
        raise ValueError('a link is not open at both ends')
    return found
