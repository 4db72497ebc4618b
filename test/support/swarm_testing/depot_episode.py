"""
What the controls and the faults of a storm share.

Each of them is an episode: a generator that acts, yields the seconds for which it waits, and at its
end has undone what it did. Its argument is how long it lasts.
"""

from __future__ import annotations

RETRY_S = 5.0
RETRIES_MAX = 80


class Episodes:
    """A group of episodes; its public methods are the episodes."""

    def __init__(self, depot, truth, operator, random, note):
        self._depot = depot
        self._truth = truth
        self._operator = operator
        self._random = random
        self._note = note

    @classmethod
    def names(cls):
        return [name for name in vars(cls) if not name.startswith('_')]

    def _any_robot(self):
        return self._random.choice(self._depot.running)

    def _until(self, condition, seconds):
        """Wait for a condition, and return whether it has come true in time."""
        end_s = self._depot.swarm.now_s + seconds
        while not condition() and self._depot.swarm.now_s < end_s:
            yield 1.0
        return bool(condition())

    def _insist(self, change):
        """Repeat a change until it succeeds, since the swarm may have no quorum."""
        for _ in range(RETRIES_MAX):
            if change():
                return
            yield RETRY_S
        raise AssertionError('a change is refused for good')

    def _switch_off(self, robot, switch):
        """Switch a robot off unless it is the last, and return whether it is off."""
        running = self._depot.running
        if robot not in running or len(running) == 1:
            return False
        switch(robot)
        return True

    def _switch_on(self, robot):
        if robot not in self._depot.running:
            self._depot.fleet.power_on(robot)
