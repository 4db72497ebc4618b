"""Tests that the cached set of live robots equals the set computed from scratch."""

from __future__ import annotations

from random import Random

from swarm_testing.seeds import seeds

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.members.peer_tracker import PeerTracker

NAMES = tuple(f'r{number}' for number in range(8))
CONFIG = RuntimeConfig('zoo', 'r0', NAMES, (), name_probe_ns=0)


@seeds(20)
def test_cached_alive_set_matches_recomputed_set(seed: int) -> None:
    random = Random(seed)
    members = PeerTracker(CONFIG, 1, 7, 0)
    heard: dict[str, int] = {}
    now_ns = 0
    seen = set()
    for _ in range(400):
        now_ns += random.choice((0, 1, 50 * MILLISECOND, SECOND // 2, SECOND))
        robot = random.choice(NAMES[1:])
        what = random.random()
        if what < 0.5:
            members.record_frame(robot, 1, now_ns)
            heard[robot] = now_ns
        elif what < 0.55:
            members.forget(robot)
            heard.pop(robot, None)
        elif what < 0.6:
            members.confirmed_alive = frozenset(random.sample(NAMES, 2))
        elif what < 0.65:
            members.left = frozenset(random.sample(NAMES[1:], 2))
        limit = CONFIG.peer_timeout_ns
        there = {name for name, at_ns in heard.items() if now_ns - at_ns <= limit}
        # A robot that hears no peer does not trust the gossip.
        confirmed = members.confirmed_alive if there else frozenset()
        expected = tuple(sorted((there - members.left) | confirmed | {'r0'}))
        assert members.alive(now_ns) == expected, f'seed {seed} at {now_ns} ns'
        seen.add(expected)
    assert len(seen) > 20
