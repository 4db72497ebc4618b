"""Tests of `/api/changes`: its messages, slow viewers, and panels that fail."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
import json
import math
from random import Random
from typing import Any

from aiohttp import WSMsgType, web
from aiohttp.test_utils import TestClient, TestServer
import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.patience import WAIT_S

from swarm_consensus.views.console import changes, feed
from swarm_consensus.views.console.changes import change_messages, encoded
from swarm_consensus.views.console.panel import Collections, Panel, PanelContext
from swarm_consensus.views.console.panels.overview import OverviewPanel
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.values import SwarmView


def apply(page: dict[str, dict[str, Any]], message: dict[str, Any]) -> None:
    """Apply a message as store.js does."""
    if message['reset']:
        page.clear()
    for name, change in message['changes'].items():
        page.setdefault(name, {}).update(change['set'])
        for key in change['remove']:
            del page[name][key]
        if not page[name]:
            del page[name]


@pytest.mark.parametrize('seed', range(5))
def test_client_state_matches_the_server_after_each_update(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(changes, 'PIECE_BYTES', 20)
    random, old, page = Random(seed), None, {'old': {'': 1}}
    for _ in range(50):
        new = {
            name: {f'"{random.randrange(9)}': [random.randrange(2)] for _ in range(6)}
            for name in random.sample('abc', random.randrange(4))
        }
        messages = [json.loads(text) for text in change_messages(old, encoded(new), 0.0)]
        assert [each['more'] for each in messages] == [True] * (len(messages) - 1) + [False]
        for message in messages:
            apply(page, message)
        assert page == new
        old = encoded(new)


def test_only_changed_items_are_sent_and_large_state_is_chunked() -> None:
    items = {str(number): {'x': math.nan, 'text': 'x' * 100} for number in range(10_000)}
    old = encoded({'tasks': items})
    assert max(map(len, change_messages(None, old, 0.0))) < 1.2 * changes.PIECE_BYTES
    items['7']['x'] = 1.0
    (text,) = change_messages(old, encoded({'tasks': items}), 0.0)
    assert json.loads(text)['changes'] == {'tasks': {'set': {'7': items['7']}, 'remove': []}}


class Counting(Panel):
    """A panel with one item, whose name changes at every update."""

    count = 0
    broken = False

    def collections(self, view: SwarmView) -> Collections:
        if self.broken:
            raise KeyError('lost')
        self.count += 1
        return {'count': {str(self.count): self.count}}


class EmptySwarm:
    broken = False

    def look(self) -> SwarmView:
        if self.broken:
            raise RuntimeError('deaf')
        return Picture().look(0)

    def namespace_of(self, robot: str) -> str:
        return ''


def serve(test: Callable[[TestClient, Counting, EmptySwarm], Awaitable[None]]) -> None:
    async def run() -> None:
        source = EmptySwarm()
        context = PanelContext(source, Access())
        panel = Counting(context)
        viewers = feed.ViewerFeed(context, [OverviewPanel(context), panel], 0.01, lambda _: None)
        app = web.Application()
        app.router.add_get('/', viewers.changes)
        async with TestClient(TestServer(app)) as client:
            await asyncio.wait_for(test(client, panel, source), WAIT_S)
            await viewers.close()

    asyncio.run(run())


def test_a_stalled_viewer_delays_no_other_and_then_skips_to_the_newest_state(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    send, sockets, flowing = feed._send, [], asyncio.Event()

    async def stall_the_first(socket: web.WebSocketResponse, texts: list[str]) -> None:
        sockets.append(socket)
        await send(socket, texts)
        if socket is sockets[0]:
            await flowing.wait()

    monkeypatch.setattr(feed, '_send', stall_the_first)

    async def test(client: TestClient, panel: Counting, _: EmptySwarm) -> None:
        page: dict[str, Any] = {}
        async with client.ws_connect('/') as slow:
            apply(page, await slow.receive_json())
            async with client.ws_connect('/') as fast:
                for _ in range(10):
                    await fast.receive_json()
            flowing.set()
            apply(page, await slow.receive_json())
        (count,) = page['count'].values()
        assert count > 10 and 'swarm' in page

    serve(test)


@produces('dashboard-failed')
def test_a_failed_panel_loses_its_items_and_becomes_a_finding() -> None:
    async def test(client: TestClient, panel: Counting, _: EmptySwarm) -> None:
        page: dict[str, Any] = {}
        async with client.ws_connect('/') as viewer:
            apply(page, await viewer.receive_json())
            panel.broken = True
            while 'findings' not in page:
                apply(page, await viewer.receive_json())
        assert page.keys() == {'swarm', 'findings'}
        assert "Counting failed with KeyError('lost')" in page['findings']['Counting']['text']

    serve(test)


def test_viewers_are_disconnected_when_the_source_fails() -> None:
    async def test(client: TestClient, _: Counting, source: EmptySwarm) -> None:
        async with client.ws_connect('/') as viewer:
            await viewer.receive_json()
            source.broken = True
            while (await viewer.receive()).type is WSMsgType.TEXT:
                pass
            assert viewer.close_code == 1011

    serve(test)
