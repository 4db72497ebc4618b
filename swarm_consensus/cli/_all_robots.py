"""Sends one request to every robot that can be found, as soon as it is found."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import ExitStack
import time
from typing import Generic, TypeVar
import uuid

from rclpy.node import Node

from swarm_consensus.client import SwarmClient, SwarmClientError
from swarm_consensus.core.client.discovery import SETTLED_S, robots_there
from swarm_consensus.core.client.polling_future import PollingFuture
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.participant import destroy_last_node

T = TypeVar('T')

_SEARCH_S = 0.05
_SPIN_S = 0.005


class _Domain(Generic[T]):
    """A node in one ROS domain, with its requests by the namespace of the robot."""

    def __init__(self, stack: ExitStack, domain_id: int | None) -> None:
        context = make_context(domain_id)
        stack.callback(context.try_shutdown)
        name = f'swarm_client_{uuid.uuid4().hex[:8]}'
        self.node = Node(name, context=context, enable_rosout=False, start_parameter_services=False)
        stack.callback(destroy_last_node, self.node)
        self.executor = make_executor(context)
        stack.callback(self.executor.shutdown)
        self.executor.add_node(self.node)
        self._stack = stack
        self.requests: dict[str, PollingFuture[T]] = {}

    def ask(self, namespace: str, question: Callable[[SwarmClient], PollingFuture[T]]) -> None:
        client = SwarmClient(self.node, namespace=namespace)
        self._stack.callback(client.close)
        self.requests[namespace] = question(client)


def ask_all_robots(
    question: Callable[[SwarmClient], PollingFuture[T]],
    answered: Callable[[T], bool],
    *,
    domains: Sequence[int | None],
    named: Sequence[str],
    expected: Collection[str],
    find_s: float,
) -> dict[str, T | SwarmClientError]:
    """
    Return the result or the error for each robot, by its namespace.

    :param answered: returns whether a result came from the robot. Until one does, the requests to
        it in other domains are awaited.
    :param domains: the domains to search; None is that of the environment.
    :param named: absolute namespaces of the robots to ask; () asks all that are discovered.
    :param expected: namespaces whose discovery ends the search early.
    :param find_s: how long to search if no robot is discovered.
    :raises ValueError: a name or a request is invalid.
    """
    with ExitStack() as stack:
        places: list[_Domain[T]] = [_Domain(stack, each) for each in domains]
        found = set(named)
        for place in places:
            for namespace in dict.fromkeys(named):
                place.ask(namespace, question)
        search_until = 0.0 if named else time.monotonic() + find_s
        while True:
            for place in () if named else places:
                for namespace in set(robots_there(place.node)) - place.requests.keys():
                    place.ask(namespace, question)
                    found.add(namespace)
                    complete = expected and found.issuperset(expected)
                    search_until = 0.0 if complete else time.monotonic() + SETTLED_S
            results = {each: _result(places, each, answered) for each in sorted(found)}
            ended = {name: each for name, each in results.items() if each is not None}
            if len(ended) == len(results) and time.monotonic() >= search_until:
                return ended
            spin_until = time.monotonic() + _SEARCH_S
            while time.monotonic() < spin_until:
                for place in places:
                    place.executor.spin_once(timeout_sec=_SPIN_S)


def _result(
    places: Sequence[_Domain[T]], namespace: str, answered: Callable[[T], bool]
) -> T | SwarmClientError | None:
    """Return the best result of the requests to one robot, or None if a better one may come."""
    requests = [place.requests[namespace] for place in places if namespace in place.requests]
    results: list[T] = []
    errors: list[SwarmClientError] = []
    for request in (each for each in requests if each.done()):
        try:
            results.append(request.result())
        except SwarmClientError as error:
            errors.append(error)
    best = next(filter(answered, results), None)
    if best is not None or len(results) + len(errors) < len(requests):
        return best
    return results[0] if results else errors[0]
