"""A failing call or iterator does not affect the others, but a failed thread fails them all."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
import threading
from typing import Any
from unittest.mock import Mock

import pytest
from std_msgs.msg import String
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import ClientClosedError, SwarmClient
from swarm_consensus.core.client.asyncio_bridge import Bridge
from swarm_consensus.core.client.calls import GoalCall
from swarm_consensus.core.client.open_calls import OpenCalls
from swarm_consensus.core.ros.message_fields import fill

INVALID = 'M\udce4rz.map'


@pytest.fixture
def probe(ros_environment: dict[str, str]) -> Iterator[NodeProbe]:
    with NodeProbe('/robot_1') as probe:
        yield probe


@pytest.fixture
def bridge(ros_environment: dict[str, str]) -> Bridge:
    return Bridge('isolated', [], lambda node: SwarmClient(node, discovery_timeout=1e6))


def broken(*_: object, **__: object) -> Any:
    raise KeyError('broken')


def test_invalid_text_is_refused_before_anything_is_sent(probe: NodeProbe) -> None:
    client = SwarmClient(probe.node)
    with pytest.raises(ValueError, match="field 'choice'"):
        client.propose('map', INVALID)
    with pytest.raises(ValueError, match="field 'voters'"):
        client.change_membership(['robot_1', INVALID])
    with pytest.raises(ValueError, match="field 'data'"):
        fill(String(), {'data': INVALID})
    client.close()


@pytest.mark.parametrize('step', ['start', 'timer', 'acceptance', 'feedback'])
def test_an_error_in_any_step_fails_only_its_call(step: str) -> None:
    action, calls = Mock(), OpenCalls(Mock(), None)
    action.server_is_ready.return_value = step != 'timer'
    unused = dict.fromkeys(('convert', 'otherwise', 'rejected', 'not_found_error'), Mock())
    bad, good = (
        calls.start(
            GoalCall(
                action, goal=goal, feedback=broken, timeout=1e6, discovery_timeout=1e6, **unused
            )
        )
        for goal in (broken if step in ('start', 'timer') else str, str)
    )
    action.server_is_ready.return_value = True
    calls._tick()
    send = action.send_goal_async
    if step == 'acceptance':
        send.return_value.add_done_callback.call_args_list[0].args[0](Mock(result=broken))
    elif step == 'feedback':
        send.call_args_list[0].args[1](Mock())
    assert isinstance(bad.exception(), KeyError)
    assert send.called and not good.done()


def test_iterator_raises_error_of_background_read(probe: NodeProbe) -> None:
    client = SwarmClient(probe.node)
    client._connection.ask = broken  # type: ignore[method-assign]
    stream = client.mission_changes()
    first = client._connection.loop.spawn(stream.__anext__())
    probe.wait_for(first.done)
    assert isinstance(first.exception(), KeyError) and stream.closed
    client.close()


def test_an_error_in_the_filter_of_an_iterator_fails_only_that_iterator(bridge: Bridge) -> None:
    def start(client: SwarmClient) -> Any:
        connection = client._connection
        client.node.create_timer(0.02, lambda: connection.publish('text', String()))
        return connection.open_stream(
            lambda _, group: connection.subscribe(
                String, 'text', broken, group, depth=1, past=False
            )
        )

    async def main() -> None:
        await bridge.open()
        with pytest.raises(KeyError):
            await anext(bridge.iterate(start))
        await bridge.ask(lambda client: client._connection.loop.sleep(0.0))
        await bridge.close()

    asyncio.run(asyncio.wait_for(main(), WAIT_S))


@pytest.mark.slow
def test_client_thread_failure_fails_pending_and_later_calls(bridge: Bridge) -> None:
    def kill(client: SwarmClient) -> Any:
        client.node.create_timer(0.01, lambda: {}['broken'])
        return client.get('key')

    async def main() -> None:
        await bridge.open()
        statuses = bridge.iterate(SwarmClient.statuses)
        for waiting in (bridge.ask(kill), anext(statuses), bridge.ask(SwarmClient.status)):
            with pytest.raises(ClientClosedError, match='broken'):
                await waiting
        assert not bridge.is_open
        await bridge.close()

    asyncio.run(asyncio.wait_for(main(), WAIT_S))


def test_close_fails_call_that_has_not_started(bridge: Bridge) -> None:
    async def main() -> None:
        await bridge.open()
        bridge._running_thread()._tasks = Mock()
        call = asyncio.create_task(bridge.ask(SwarmClient.status))
        await asyncio.sleep(0)
        await bridge.close()
        with pytest.raises(ClientClosedError):
            await call

    asyncio.run(asyncio.wait_for(main(), WAIT_S))


def test_cancelled_client_open_leaks_no_thread(bridge: Bridge) -> None:
    async def main() -> None:
        opening = asyncio.create_task(bridge.open())
        await asyncio.sleep(0)
        opening.cancel()
        await asyncio.wait([opening])

    asyncio.run(main())
    assert 'isolated' not in [each.name for each in threading.enumerate()]
