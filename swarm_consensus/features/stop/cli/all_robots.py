"""Sends one request to every robot that can be found, as soon as it is found."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import ExitStack
import time
from typing import Generic, TypeVar

from swarm_consensus.core.base.requester import user_at_host
from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.client.api.base_client import BaseClient
from swarm_consensus.core.client.attributes import methods_of
from swarm_consensus.core.client.cli.own_node import create_own_node
from swarm_consensus.core.client.discovery import SETTLED_S, discovered_namespaces
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.stop.client import Fleet

T = TypeVar('T')

_SEARCH_S = 0.05
_SPIN_S = 0.005
# A robot that is asked broadcasts, unless it has heard two others do so. So a large swarm gets its
# requests in growing waves, with time for those broadcasts between them.
FIRST_WAVE_ROBOTS = 2
WAVE_GROWTH = 4
WAVE_S = 0.25


class _Domain(Generic[T]):
    """A node in one ROS domain, with its requests by the namespace of the robot."""

    def __init__(
        self,
        stack: ExitStack,
        domain_id: int | None,
        question: Callable[[Fleet], PollingFuture[T]],
        find_s: float,
    ) -> None:
        self._node, self.executor = create_own_node(stack, domain_id)
        self._stack = stack
        self._question = question
        self._search_until = time.monotonic() + find_s
        self._requester = user_at_host()
        self._wave_due_s = 0.0
        self._requests: dict[str, PollingFuture[T]] = {}

    def search(self, named: Sequence[str], expected: Collection[str]) -> None:
        """Send the request to the robots that are new."""
        namespaces = dict.fromkeys(named or discovered_namespaces(self._node))
        new = [namespace for namespace in namespaces if namespace not in self._requests]
        if new and len(namespaces) >= Scale.LARGE:
            new = self._next_wave(new)
        for namespace in new:
            client = BaseClient(self._node, namespace=namespace, requester=self._requester)
            self._stack.callback(client.close)
            self._requests[namespace] = self._question(methods_of(client, Fleet))
            awaited = {*namespaces, *(() if named else expected)}
            complete = (named or expected) and self._requests.keys() >= awaited
            self._search_until = 0.0 if complete else time.monotonic() + SETTLED_S

    def _next_wave(self, waiting: list[str]) -> list[str]:
        now_s = time.monotonic()
        if now_s < self._wave_due_s:
            # Robots that were found meanwhile must still be asked.
            self._search_until = now_s + SETTLED_S
            return []
        self._wave_due_s = now_s + WAVE_S
        return waiting[: max(FIRST_WAVE_ROBOTS, (WAVE_GROWTH - 1) * len(self._requests))]

    def results(self) -> dict[str, T | SwarmClientError] | None:
        """Return the result or error of each request, or None if more may come."""
        requests = self._requests
        if time.monotonic() < self._search_until or not all(x.done() for x in requests.values()):
            return None
        found: dict[str, T | SwarmClientError] = {}
        for namespace in sorted(requests):
            try:
                found[namespace] = requests[namespace].result()
            except SwarmClientError as error:
                found[namespace] = error
        return found


def ask_all_robots(
    question: Callable[[Fleet], PollingFuture[T]],
    answered: Callable[[T], bool],
    *,
    domains: Sequence[int | None],
    named: Sequence[str],
    expected: Collection[str],
    find_s: float,
) -> tuple[int | None, dict[str, T | SwarmClientError]]:
    """
    Return the first domain in which a robot answers, and its results and errors by namespace.

    The request goes to all domains at once. A later domain never cuts an earlier one short: it may
    hold other robots with the same names, such as those of a simulation.

    :param answered: returns whether a result came from the robot.
    :param domains: the domains to search; None is that of the environment.
    :param named: absolute namespaces of the robots to ask; () asks all that are discovered.
    :param expected: namespaces whose discovery ends the search early.
    :param find_s: how long to search if no robot is discovered.
    :raises ValueError: a name or a request is invalid.
    """
    with ExitStack() as stack:
        places = {each: _Domain(stack, each, question, find_s) for each in domains}
        while True:
            for place in places.values():
                place.search(named, expected)
            ended = []
            for domain, place in places.items():
                if (results := place.results()) is None:
                    break
                if any(not isinstance(x, Exception) and answered(x) for x in results.values()):
                    return domain, results
                ended.append((domain, results))
            else:
                return ended[0]
            spin_until = time.monotonic() + _SEARCH_S
            while time.monotonic() < spin_until:
                for place in places.values():
                    place.executor.spin_once(timeout_sec=_SPIN_S)
