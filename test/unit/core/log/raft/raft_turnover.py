"""Membership changes, disk losses and clock rates of the robots in a storm."""

from __future__ import annotations

from random import Random

from raft_cluster import Cluster


class Turnover:
    """
    Membership events of one swarm, all drawn from the seed.

    :ivar others: robots that run but are not initial members.
    :ivar settings: settings of all robots for automatic voter management and leases.
    :ivar leases: whether lease reads are on; if so, missed ticks are caught up, as time must not
        stop.
    """

    def __init__(self, seed: int, election_ticks: int) -> None:
        random = self._random = Random(f'{seed}/turnover')
        self.others = 'pq'[: random.choice([0, 0, 0, 1, 2])]
        self._asks = random.choice([0, 0, 0.01, 0.04])
        self._losses = random.choice([0, 0, 0.005, 0.02])
        drift = random.choice([-1, -1, 0, 10, 20])
        self.leases = drift >= 0
        self._slowest = 1 - max(0, drift) / 100
        self.settings = {
            'voters_max': random.choice([0, 0, 3, 5]),
            'replace_ticks': random.choice([2, 4]) * election_ticks,
            'clock_drift_percent': drift,
        }

    def paces(self, names: str) -> dict[str, float] | None:
        """Return each robot's clock rate; some drift by the maximum allowed."""
        if not self.leases:
            return None
        choices = [1.0, self._slowest, self._random.uniform(self._slowest, 1.0)]
        return {name: self._random.choice(choices) for name in names}

    def step(self, cluster: Cluster, name: str, names: str) -> None:
        """Randomly request a membership change on a running robot, or wipe its disk."""
        random = self._random
        if random.random() < self._asks:
            self._ask(cluster, name, names)
        if random.random() < self._losses and self._may_lose(cluster, name):
            cluster.lose(name)

    def _ask(self, cluster: Cluster, name: str, names: str) -> None:
        random = self._random
        known = cluster[name].status().membership
        if random.random() < 0.2:
            pool, strangers = [*names, ''], []
        else:
            pool = list(known.robots)
            strangers = [other for other in names if other not in known.robots]
        voters = random.sample(pool, random.randint(0, min(5, len(pool))))
        rest = [other for other in [*pool, *strangers] if other not in voters]
        learners = random.sample(rest, random.randint(0, len(rest)))
        if self._losses and 0 < len(voters) < 3:
            # With two voters, one lost log would stop the swarm permanently.
            return
        cluster.change(name, voters, learners)

    def _may_lose(self, cluster: Cluster, name: str) -> bool:
        """
        Whether the swarm survives losing this log: one loss at a time, with three or more voters.
        """
        rules = cluster.invariants
        if rules.without_log:
            return False
        at = len(rules.committed)
        held = [rules.in_force, *(m for (index, _), m in rules.memberships.items() if index > at)]
        return all(
            name not in half or len(half) >= 3 for m in held for half in (m.voters, m.outgoing)
        )
