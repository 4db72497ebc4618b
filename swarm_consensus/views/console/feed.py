"""
The WebSockets of the dashboard, which one loop feeds while a page is open.

Each viewer has its own sender and the state that it last received. A slow viewer skips states and
then gets one update to the newest, so it needs no queue and delays no other viewer.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass
import logging
import time

from aiohttp import WSCloseCode, web

from swarm_consensus.core.health.finding import Severity
from swarm_consensus.views.console.changes import EncodedState, change_messages, encoded
from swarm_consensus.views.console.consensus import consensus_collections
from swarm_consensus.views.console.panel import Panel, PanelContext
from swarm_consensus.views.console.responses import refusal
from swarm_consensus.views.finding_kinds import DASHBOARD_FAILED
from swarm_consensus.views.values import SwarmView

VIEWERS_MAX = 64
# A viewer that is unresponsive for this many seconds is disconnected.
HEARTBEAT_S = 10.0

_StateOf = Callable[[SwarmView], EncodedState]


@dataclass(slots=True, eq=False)
class _Viewer:
    """
    An open WebSocket.

    :param follows: returns the state whose changes it gets.
    """

    socket: web.WebSocketResponse
    follows: _StateOf
    state: EncodedState | None = None
    sending: asyncio.Task[None] | None = None
    close_code: WSCloseCode = WSCloseCode.OK


class ViewerFeed:
    """
    Sends changes to the viewers.

    :param on_view: called with each snapshot.
    """

    def __init__(
        self,
        context: PanelContext,
        panels: Sequence[Panel],
        period_s: float,
        on_view: Callable[[SwarmView], None],
    ) -> None:
        self._context = context
        self._panels = panels
        self._period_s = period_s
        self._on_view = on_view
        self._viewers: set[_Viewer] = set()
        self._failed: set[str] = set()
        self._feeding: asyncio.Task[None] | None = None

    async def changes(self, request: web.Request) -> web.StreamResponse:
        """Serve a WebSocket with the changes of the collections."""
        return await self._serve(request, follows=self._state)

    async def consensus(self, request: web.Request) -> web.StreamResponse:
        """Serve a WebSocket with the changes of the consensus page."""
        return await self._serve(request, follows=_consensus_state)

    async def close(self) -> None:
        """Disconnect all viewers."""
        if self._feeding is not None:
            self._feeding.cancel()
        await self._disconnect(WSCloseCode.GOING_AWAY)

    async def _disconnect(self, code: WSCloseCode) -> None:
        for viewer in self._viewers:
            viewer.close_code = code
        await asyncio.gather(*(viewer.socket.close(code=code) for viewer in self._viewers))

    async def _serve(self, request: web.Request, follows: _StateOf) -> web.StreamResponse:
        if len(self._viewers) >= VIEWERS_MAX:
            raise refusal(
                web.HTTPServiceUnavailable, f'{VIEWERS_MAX} viewers are already connected'
            )
        socket = web.WebSocketResponse(heartbeat=HEARTBEAT_S, max_msg_size=1024)
        viewer = _Viewer(socket, follows)
        await viewer.socket.prepare(request)
        self._viewers.add(viewer)
        self._context.watched = True
        if self._feeding is None or self._feeding.done():
            self._feeding = asyncio.create_task(self._feed())
        try:
            # Ignore incoming messages until the connection closes.
            async for _ in viewer.socket:
                pass
        finally:
            self._viewers.discard(viewer)
            self._context.watched = bool(self._viewers)
            if viewer.sending is not None:
                viewer.sending.cancel()
        # aiohttp 3.9.1 lets this handler end before `_disconnect` sends its code, and sends OK.
        await viewer.socket.close(code=viewer.close_code)
        return viewer.socket

    async def _feed(self) -> None:
        while self._viewers:
            began_s = time.monotonic()
            try:
                await self._update()
            except Exception:
                # An open socket would make old data look current.
                logging.getLogger(__name__).exception('cannot observe the swarm')
                await self._disconnect(WSCloseCode.INTERNAL_ERROR)
            spent_s = time.monotonic() - began_s
            await asyncio.sleep(max(self._period_s - spent_s, self._period_s / 2))

    async def _update(self) -> None:
        view = await self._context.look()
        self._on_view(view)
        ready = [each for each in self._viewers if each.sending is None or each.sending.done()]
        for viewer, texts in await asyncio.to_thread(self._messages, view, ready):
            if viewer in self._viewers:
                viewer.sending = asyncio.create_task(_send(viewer.socket, texts))

    def _messages(self, view: SwarmView, viewers: list[_Viewer]) -> list[tuple[_Viewer, list[str]]]:
        result = []
        for follows in {each.follows for each in viewers}:
            following = [each for each in viewers if each.follows == follows]
            state = follows(view)
            now_s = time.time()
            # Viewers that keep up have the same state, and share the messages.
            olds = {id(each.state): each.state for each in following}
            texts = {key: change_messages(old, state, now_s) for key, old in olds.items()}
            for viewer in following:
                result.append((viewer, texts[id(viewer.state)]))
                viewer.state = state
        return result

    def _state(self, view: SwarmView) -> EncodedState:
        """Return the collections of all panels; a panel that fails becomes a finding."""
        state: dict[str, dict[str, bytes]] = {}
        for panel in self._panels:
            try:
                part = encoded(panel.collections(view))
            except Exception as error:
                name = type(panel).__name__
                if name not in self._failed:
                    self._failed.add(name)
                    logging.getLogger(__name__).exception('%s has failed', name)
                text = f'a part of this page is missing, because {name} failed with {error!r}'
                finding = DASHBOARD_FAILED.finding(text, 'report this bug', Severity.ERROR)
                part = encoded({'findings': {name: finding}})
            for name, items in part.items():
                state.setdefault(name, {}).update(items)
        return state


def _consensus_state(view: SwarmView) -> EncodedState:
    return encoded(consensus_collections(view))


async def _send(socket: web.WebSocketResponse, texts: list[str]) -> None:
    try:
        for text in texts:
            await socket.send_str(text)
    except (ConnectionError, RuntimeError):
        # The viewer has missed a change, so it must reconnect.
        await socket.close()
