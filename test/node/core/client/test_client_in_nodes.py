"""The Python client inside rclpy nodes, with each kind of executor."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import pytest
import rclpy
from rclpy.context import Context
from rclpy.executors import Executor, MultiThreadedExecutor, SingleThreadedExecutor
from rclpy.node import Node
from swarm_testing.executors import shut_down
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import spin_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_swarm

from swarm_consensus.client import (
    ClientClosedError,
    Decision,
    RobotNotFoundError,
    Status,
    SwarmClient,
)
from swarm_consensus.core.client.discovery import discovered_namespaces
from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node

YAML = """
swarm: client_in_nodes_test
robots: 3
subjects:
  sign: {labels: [stop, go]}
"""


@pytest.fixture(scope='module')
def swarm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RobotProcesses]:
    """Three robots shared by the tests of this module that do not kill them."""
    with shared_swarm(tmp_path_factory.mktemp('swarm'), YAML) as robots:
        yield robots


class Home:
    """A user's node with its own context and an executor of the given kind."""

    def __init__(self, kind: str) -> None:
        self.kind = kind
        context = Context()
        rclpy.init(context=context)
        self.executor: Executor
        if kind == 'events':
            self.executor = make_executor(context)
        elif kind == 'single':
            self.executor = SingleThreadedExecutor(context=context)
        else:
            self.executor = MultiThreadedExecutor(2, context=context)
        self.node = Node('behaviour', namespace='/robot_1', context=context)
        self.executor.add_node(self.node)

    def turn(self, condition: Callable[[], Any]) -> None:
        """Spin until a condition holds."""
        spin_until(self.executor, condition)

    def end(self) -> None:
        shut_down(self.executor)
        destroy_last_node(self.node)
        self.node.context.try_shutdown()


@pytest.fixture(params=['events', 'single', 'multi'])
def home(request: pytest.FixtureRequest, swarm: RobotProcesses) -> Iterator[Home]:
    home = Home(request.param)
    yield home
    home.end()


# For tests of code that is the same with each executor.
any_executor = pytest.mark.parametrize('home', ['single'], indirect=True)


def test_client_futures_complete_while_the_node_spins(home: Home) -> None:
    client = SwarmClient(home.node)
    proposed = client.propose('spun', 'yes', timeout=WAIT_S)
    home.turn(proposed.done)
    read, status = client.read('spun'), client.status()
    home.turn(lambda: read.done() and status.done())
    assert read.result().decision.index == proposed.result().index
    assert status.result().robot == 'robot_1'
    client.close()
    with pytest.raises(ClientClosedError):
        client.read('spun')


@any_executor
def test_object_query_with_the_map_disabled_names_the_setting(home: Home) -> None:
    client = SwarmClient(home.node)
    found = client.objects(timeout=0.3)
    home.turn(found.done)
    assert found.result().status is Status.REFUSED
    assert '/robot_1 has no map of objects; `objects: true`' in found.result().reason
    client.close()


def test_client_subscriptions_have_no_qos_event_handlers(home: Home) -> None:
    """Subscriptions have no event handlers, whose destruction can make spin() raise."""
    client = SwarmClient(home.node)
    status = client.status()
    for watch in (client.on_decision, client.on_key_event, client.shared.on_change):
        watch('any', lambda _: None)
    subscriptions = list(home.node.subscriptions)
    # There is one for each of the four calls, plus two with which on_decision detects a lagging
    # or silent robot, one for refused topics, and one for the offer of the local channel.
    assert len(subscriptions) == 8
    assert not [each.topic_name for each in subscriptions if each.event_handlers]
    home.turn(status.done)
    client.close()


def test_a_callback_awaits_the_swarm_without_blocking_its_own_node(home: Home) -> None:
    client = SwarmClient(home.node)
    results: list[Any] = []

    async def act() -> None:
        # This callback runs in the node's default group, as in typical user code.
        timer.cancel()
        results.append(await client.propose('awaited', 'yes', timeout=WAIT_S))
        results.append(await client.read('awaited', timeout=WAIT_S))
        results.append(await client.decide('awaited', timeout=WAIT_S))

    timer = home.node.create_timer(0.01, act)
    home.turn(lambda: len(results) == 3)
    assert results[0].index == results[1].decision.index == results[2].index
    client.close()


def test_decision_callbacks_may_be_functions_or_coroutines(home: Home) -> None:
    client = SwarmClient(home.node)
    plain: list[Decision] = []
    awaited: list[Decision] = []

    async def follow(decision: Decision) -> None:
        awaited.append(await client.propose(f'followed/{decision.choice}', 'done', timeout=WAIT_S))

    subject = f'call_{home.kind}'
    for choice in ('replaced', 'zeroth'):
        home.turn(client.propose(subject, choice, timeout=WAIT_S).done)
    watch = client.on_decision(subject, plain.append)
    client.on_decision(subject, follow)
    home.turn(lambda: plain and awaited)
    assert [decision.choice for decision in plain] == ['zeroth']
    plain.clear()
    awaited.clear()
    made = client.propose(subject, 'first', timeout=WAIT_S)
    # The response and the decision arrive by different paths.
    home.turn(lambda: plain and awaited and made.done())
    assert plain[0].index == made.result().index and awaited[0].answered
    watch.close()
    made = client.propose(subject, 'second', timeout=WAIT_S)
    home.turn(lambda: len(awaited) == 2)
    assert [decision.choice for decision in plain] == ['first']
    client.close()


def test_a_coroutine_iterates_over_decisions_and_status(home: Home) -> None:
    client = SwarmClient(home.node)
    seen: list[Any] = []
    subject = f'iterate_{home.kind}'

    async def iterate() -> None:
        async for decision in client.decisions(subject):
            seen.append(decision.choice)
            if len(seen) == 2:
                break
        async for status in client.statuses():
            seen.append(status.robot)
            break

    task = home.executor.create_task(iterate)
    for choice in ('one', 'two'):
        home.turn(client.propose(subject, choice, timeout=WAIT_S).done)
        # Wait, because the iterator starts at the current decision, which the next proposal
        # replaces.
        home.turn(lambda: seen)
    home.turn(task.done)
    assert seen == ['one', 'two', 'robot_1']
    client.close()


def test_client_in_a_node_reaches_another_robot_and_lists_available_robots(home: Home) -> None:
    other = SwarmClient(home.node, robot='robot_2')
    asked = other.propose('from afar', 'yes', timeout=WAIT_S)
    home.turn(asked.done)
    assert asked.result().proposer == 'robot_2'
    # A node's entry in the graph may arrive after its services.
    home.turn(lambda: '/robot_2' in discovered_namespaces(home.node))
    nobody = SwarmClient(home.node, robot='nobody', discovery_timeout=0.5)
    lost = nobody.propose('from afar', 'no')
    home.turn(lost.done)
    assert isinstance(lost.exception(), RobotNotFoundError)
    assert '/robot_2' in str(lost.exception())
    other.close()
    nobody.close()


def test_a_cancelled_future_stays_cancelled(home: Home) -> None:
    client = SwarmClient(home.node)
    waiting = client.decide('nothing at all', timeout=WAIT_S)
    home.turn(client.propose('meanwhile', 'yes', timeout=WAIT_S).done)
    waiting.cancel()
    home.turn(client.propose('afterwards', 'yes', timeout=WAIT_S).done)
    assert waiting.cancelled()
    client.close()


@any_executor
def test_invalid_client_arguments_raise_immediately(home: Home) -> None:
    with pytest.raises(ValueError, match='give one of them'):
        SwarmClient(home.node, robot='robot_1', namespace='/robot_1')
    with pytest.raises(ValueError, match='either robot or namespace'):
        SwarmClient.connect()
    client = SwarmClient(home.node)
    with pytest.raises(ValueError, match='greater than 0'):
        client.propose('x', 'y', timeout=0.0)
    with pytest.raises(ValueError, match='read_log'):
        client.read('')
    client.close()
