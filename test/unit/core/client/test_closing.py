"""Closing a client ends its pending calls, without warnings about unawaited errors."""

from __future__ import annotations

import asyncio
import gc
import threading

import pytest
from rclpy.node import Node

from swarm_consensus.client import ClientClosedError, RobotNotFoundError, SharedEvent, SwarmClient
from swarm_consensus.core.client import asyncio_bridge
from swarm_consensus.core.client.asyncio_bridge import Bridge
from swarm_consensus.core.client.twins import Twin, awaited, service_twin
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.patches.polling_future import PollingFuture


def test_close_ends_unawaited_calls_without_warnings(
    ros_environment: dict[str, str], capfd: pytest.CaptureFixture[str]
) -> None:
    """Unawaited calls and coroutines end silently; an awaited call raises an error."""
    context = make_context()
    node = Node('closing', context=context, enable_rosout=False, start_parameter_services=False)
    executor = make_executor(context)
    executor.add_node(node)
    client = SwarmClient(node, robot='robot_1')
    awaited, _, waiting = client.get('k'), client.get('l'), client.wait_mission('m')
    for _ in range(5):
        executor.spin_once(timeout_sec=0.05)
    client.close()
    for _ in range(5):
        executor.spin_once(timeout_sec=0.05)
    assert waiting.done()
    with pytest.raises(ClientClosedError):
        awaited.result()
    del awaited, waiting, _
    executor.shutdown()
    destroy_last_node(node)
    context.try_shutdown()
    gc.collect()
    assert 'never retrieved' not in capfd.readouterr().err


def test_cancelling_a_failed_call_logs_no_warning(capfd: pytest.CaptureFixture[str]) -> None:
    """This happens when a closed watch cancels its request to a missing robot."""
    call: PollingFuture[None] = PollingFuture()
    call.set_exception(RobotNotFoundError('nobody is there'))
    call.cancel()
    del call
    gc.collect()
    assert 'never retrieved' not in capfd.readouterr().err


def test_cancelling_calls_during_close_logs_no_warning(
    ros_environment: dict[str, str], capfd: pytest.CaptureFixture[str]
) -> None:
    async def main() -> None:
        bridge = Bridge('closing', [], lambda node: SwarmClient(node, robot='robot_1'))
        await bridge.open()
        calls = [asyncio.create_task(bridge.ask(lambda client: client.get('k'))) for _ in range(9)]
        await asyncio.sleep(0.2)
        closing = asyncio.create_task(bridge.close())
        await asyncio.sleep(0)
        for call in calls[1:]:
            call.cancel()
        ends = await asyncio.gather(*calls, return_exceptions=True)
        await closing
        assert isinstance(ends[0], ClientClosedError)

    asyncio.run(main())
    gc.collect()
    assert 'never retrieved' not in capfd.readouterr().err


def test_only_first_request_to_a_service_uses_client_thread(
    ros_environment: dict[str, str],
) -> None:
    """The first request to a service uses the thread, since creating ROS entities is slow."""
    threads: list[int] = []

    def ask(client: SwarmClient) -> PollingFuture[str]:
        threads.append(threading.get_ident())
        client._connection.check_open()
        answer: PollingFuture[str] = PollingFuture(client._connection.node)
        answer.set_result('yes')
        return answer

    def ask_another(client: SwarmClient) -> PollingFuture[str]:
        return ask(client)

    class Client(Twin):
        a, b, any = service_twin(ask), service_twin(ask_another), awaited(ask)

    async def main() -> None:
        bridge = Bridge('asking', [], lambda node: SwarmClient(node, robot='robot_1'))
        await bridge.open()
        client = Client(bridge, lambda client: client)
        for method in (client.a, client.a, client.b, client.any, client.any):
            assert await method() == 'yes'
        own = threading.get_ident()
        assert [each == own for each in threads] == [False, True, False, False, False]
        await bridge.close()
        with pytest.raises(ClientClosedError):
            await client.a()

    asyncio.run(main())


def test_client_thread_runs_queued_work_in_fifo_order(
    ros_environment: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The order holds even if the executor runs its newest task first, as in Jazzy."""
    thread = asyncio_bridge._ClientThread('order', [], SwarmClient, print)
    tasks, order = [], []
    monkeypatch.setattr(thread._executor, 'create_task', tasks.append)
    for number in range(3):
        thread.run(lambda _, number=number: order.append(number), order.append)
    monkeypatch.undo()
    for task in reversed(tasks):
        task()
    thread.close()
    assert order == [0, 1, 2]


def test_watch_can_be_closed_from_its_failover_callback(ros_environment: dict[str, str]) -> None:
    context = make_context()
    node = Node('moving', context=context, enable_rosout=False, start_parameter_services=False)
    client = SwarmClient(node, robot=['robot_1', 'robot_2'])
    told: list[bool] = []

    def missed(event: SharedEvent) -> None:
        told.append(event.missed)
        watch.close()

    watch = client.shared.on_change('', missed)
    robots = client._connection.robots
    robots.switch_to(1)
    assert client.namespace == '/robot_2'
    robots.switch_to(0)
    assert told == [True]
    assert not [each for each in node.subscriptions if each.topic_name.endswith('shared_events')]
    client.close()
    destroy_last_node(node)
    context.try_shutdown()
