"""
Dashboard server: a web page, and snapshots of the swarm over a WebSocket.

This server provides all assets, so no internet access is needed. Requests that change state need a
token (access.py). Cross-origin requests and DNS rebinding are rejected.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection
from importlib.util import find_spec
import logging
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import urlsplit

from aiohttp import WSCloseCode, web
import msgspec

from swarm_consensus.client import (
    ANY_REVISION,
    AsyncioSwarmClient,
    Decision,
    Motion,
    SwarmClientError,
)
from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.base.values import value
from swarm_consensus.features.agents.assistant.approvals import TOO_LATE, answer, questions_now
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.client_pool import ClientPool
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.text import NO_ROBOT
from swarm_consensus.views.values import SwarmView

T = TypeVar('T')

PAGE = Path(__file__).parent / 'page'
LOOPBACK_HOSTS = frozenset({'localhost', '127.0.0.1', '[::1]'})
REQUEST_BYTES_MAX = 65_536
VIEWERS_MAX = 64
# A viewer that is unresponsive for this many seconds is disconnected.
HEARTBEAT_S = 10.0
# Slows down attempts to guess the token.
WRONG_TOKEN_S = 0.5
ANSWER_S = 10.0
# Time after which a stop response lists the robots that are not at rest.
STOP_S = 3.0
# The page loads only local resources and cannot be framed. Plotly works because it adds its rules
# to our style sheet; the map styles that it adds on load are blocked.
HEADERS = {
    'Content-Security-Policy': (
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
        "img-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'"
    ),
    'X-Content-Type-Options': 'nosniff',
    'Referrer-Policy': 'no-referrer',
    'Cache-Control': 'no-store',
}


@value
class Settings:
    """
    Settings of the dashboard.

    :param period_s: interval between snapshots.
    :param hosts: allowed host names; empty allows any.
    """

    period_s: float = 0.5
    hosts: Collection[str] = LOOPBACK_HOSTS


def plotly_file() -> Path | None:
    """Return the path of the script in the plotly Python package, or None."""
    found = find_spec('plotly')
    if found is None or not found.submodule_search_locations:
        return None
    path = Path(found.submodule_search_locations[0]) / 'package_data' / 'plotly.min.js'
    return path if path.is_file() else None


def document(snapshot: SwarmView) -> bytes:
    """Serialize a snapshot as JSON; non-finite numbers become null."""
    return msgspec.json.encode(snapshot)


class Dashboard:
    """
    Web application that serves the same snapshot to many browsers.

    :param listener: a listener whose context has been entered.
    """

    def __init__(self, listener: Listener, access: Access, settings: Settings) -> None:
        self._listener = listener
        self._access = access
        self._settings = settings
        self._clients = ClientPool()
        # The stop button has its own clients, so other requests cannot delay or break it.
        self._stop_clients = ClientPool()
        self._last_picture: SwarmView | None = None
        self._viewers: set[web.WebSocketResponse] = set()
        self._feeding: asyncio.Task[None] | None = None

    def app(self) -> web.Application:
        """Return the application; the caller runs it and shuts it down."""
        app = web.Application(middlewares=[self._check], client_max_size=REQUEST_BYTES_MAX)
        app.router.add_get('/', self._index)
        app.router.add_get('/api/picture', self._picture)
        app.router.add_get('/api/live', self._live)
        app.router.add_get('/api/access', self._may)
        app.router.add_post('/api/propose', self._propose)
        app.router.add_post('/api/transfer', self._transfer)
        app.router.add_post('/api/stop', self._stop)
        app.router.add_post('/api/release', self._release)
        app.router.add_post('/api/questions', self._questions)
        app.router.add_post('/api/answer', self._answer_question)
        app.router.add_get('/plotly.js', self._plotly)
        app.router.add_static('/page/', PAGE)
        app.on_response_prepare.append(_add_headers)
        app.on_shutdown.append(self._shut_down)
        app.on_cleanup.append(self._clean_up)
        return app

    async def _shut_down(self, _app: web.Application) -> None:
        if self._feeding is not None:
            self._feeding.cancel()
        for viewer in tuple(self._viewers):
            await viewer.close(code=WSCloseCode.GOING_AWAY)

    async def _clean_up(self, _app: web.Application) -> None:
        await asyncio.gather(self._clients.close(), self._stop_clients.close())

    # -- access control ----------------------------------------------------------------------------

    @web.middleware
    async def _check(
        self, request: web.Request, handler: Callable[[web.Request], Awaitable[web.StreamResponse]]
    ) -> web.StreamResponse:
        host = request.host
        name = host.rpartition(':')[0] if ':' in host.rpartition(']')[2] else host
        if self._settings.hosts and name not in self._settings.hosts:
            raise _refusal(web.HTTPForbidden, f'this server is not called {name}')
        origin = request.headers.get('Origin')
        if origin is not None and urlsplit(origin).netloc != host:
            raise _refusal(web.HTTPForbidden, 'other sites may not ask here')
        return await handler(request)

    async def _authorize(self, request: web.Request) -> None:
        if self._access.read_only:
            raise _refusal(web.HTTPForbidden, 'read only: it was started without a token')
        if not self._access.allows(request.headers.get('Authorization', '')):
            await asyncio.sleep(WRONG_TOKEN_S)
            raise _refusal(web.HTTPUnauthorized, 'the token is wrong')

    # -- read-only requests ------------------------------------------------------------------------

    async def _index(self, _request: web.Request) -> web.StreamResponse:
        return web.FileResponse(PAGE / 'index.html')

    async def _look(self) -> SwarmView:
        # With a hundred robots, this is slow enough to block other requests.
        self._last_picture = await asyncio.to_thread(self._listener.look)
        return self._last_picture

    async def _picture(self, _request: web.Request) -> web.StreamResponse:
        return web.Response(body=document(await self._look()), content_type='application/json')

    async def _may(self, _request: web.Request) -> web.StreamResponse:
        return _json_response(
            {'read_only': self._access.read_only, 'plots': plotly_file() is not None}
        )

    async def _plotly(self, _request: web.Request) -> web.StreamResponse:
        path = plotly_file()
        if path is None:
            raise web.HTTPNotFound(text='plotly is not installed')
        # The file is large, so let browsers cache and revalidate it.
        return web.FileResponse(path, headers={'Cache-Control': 'no-cache'})

    async def _live(self, request: web.Request) -> web.StreamResponse:
        if len(self._viewers) >= VIEWERS_MAX:
            raise _refusal(web.HTTPServiceUnavailable, f'{VIEWERS_MAX} others look already')
        viewer = web.WebSocketResponse(heartbeat=HEARTBEAT_S, max_msg_size=1024)
        await viewer.prepare(request)
        self._viewers.add(viewer)
        if self._feeding is None or self._feeding.done():
            self._feeding = asyncio.create_task(self._feed())
        try:
            # Ignore incoming messages until the connection closes.
            async for _ in viewer:
                pass
        finally:
            self._viewers.discard(viewer)
        return viewer

    async def _feed(self) -> None:
        """Send snapshots to all viewers as long as there are any."""
        busy: dict[web.WebSocketResponse, asyncio.Task[None]] = {}
        while self._viewers:
            picture = await self._look()
            namespace = self._listener.namespace_of(picture.to_ask)
            if namespace and not self._access.read_only:
                # Discovery can take seconds, so connect before the button is pressed.
                self._stop_clients.connect(namespace)
            text = document(picture).decode()
            busy = {viewer: task for viewer, task in busy.items() if not task.done()}
            for viewer in self._viewers - busy.keys():
                # A slow viewer skips snapshots and does not block the others.
                busy[viewer] = asyncio.create_task(_send(viewer, text))
            await asyncio.sleep(self._settings.period_s)

    # -- requests to the swarm ---------------------------------------------------------------------

    async def _propose(self, request: web.Request) -> web.StreamResponse:
        await self._authorize(request)
        fields = await _fields(request, subject=str, choice=str, robot=str, expected_revision=int)
        subject, choice = fields.get('subject', ''), fields.get('choice', '')
        if not subject or not choice:
            raise _refusal(web.HTTPBadRequest, 'subject and choice must not be empty')
        revision = fields.get('expected_revision', ANY_REVISION)
        robot, namespace = await self._whom(fields.get('robot', ''))
        try:
            answer = await self._clients.ask(
                namespace,
                lambda client: client.propose(
                    subject, choice, expected_revision=revision, timeout=ANSWER_S
                ),
            )
        except ValueError as error:
            raise _refusal(web.HTTPBadRequest, str(error)) from None
        except SwarmClientError as error:
            raise _refusal(web.HTTPServiceUnavailable, str(error)) from None
        return _json_response({'robot': robot, **_answer(answer)})

    async def _transfer(self, request: web.Request) -> web.StreamResponse:
        await self._authorize(request)
        fields = await _fields(request, target=str, robot=str)
        robot, namespace = await self._whom(fields.get('robot', ''))
        try:
            answer = await self._clients.ask(
                namespace,
                lambda client: client.transfer_leadership(
                    fields.get('target', ''), timeout=ANSWER_S
                ),
            )
        except ValueError as error:
            raise _refusal(web.HTTPBadRequest, str(error)) from None
        except SwarmClientError as error:
            raise _refusal(web.HTTPServiceUnavailable, str(error)) from None
        return _json_response(
            {
                'robot': robot,
                'status': answer.status.name,
                'reason': answer.reason,
                'leader': answer.leader,
            }
        )

    async def _stop(self, request: web.Request) -> web.StreamResponse:
        await self._authorize(request)
        await _fields(request)
        try:
            picture = await self._look()
        except Exception:
            if self._last_picture is None:
                raise
            logging.getLogger(__name__).exception('sending the stop to the last known robots')
            picture = self._last_picture
        answer = await self._ask_in_turn(
            self._stop_clients,
            picture,
            lambda client: client.fleet.stop(timeout=STOP_S),
            # A result without robots means that there was no response.
            lambda motion: bool(motion.robots),
        )
        moving = [
            f'{each.robot} {"NOT HEARD" if each.motion is None else each.motion.name}'
            for each in answer.robots
            if each.motion is not Motion.AT_REST
        ]
        return _json_response(
            {
                'status': 'DECIDED' if answer.at_rest else 'NOT ALL AT REST',
                'reason': answer.reason or ', '.join(moving),
                'stops': answer.stops,
            }
        )

    async def _release(self, request: web.Request) -> web.StreamResponse:
        await self._authorize(request)
        fields = await _fields(request, stops=list)
        # Without this field, release all stops that the queried robot knows.
        stops = fields.get('stops')
        if stops == []:
            raise _refusal(web.HTTPBadRequest, 'no stop is known here')
        if not all(isinstance(stop, str) for stop in stops or ()):
            raise _refusal(web.HTTPBadRequest, "'stops' must hold names of stops")
        try:
            answer = await self._ask_any(
                lambda client: client.fleet.release(stops or (), timeout=STOP_S)
            )
        except ValueError as error:
            raise _refusal(web.HTTPBadRequest, str(error)) from None
        return _json_response(
            {'status': answer.status.name, 'reason': answer.reason, 'stops': answer.stops}
        )

    async def _questions(self, request: web.Request) -> web.StreamResponse:
        # Only users who may answer can read the assistants' questions.
        await self._authorize(request)
        await _fields(request)
        questions = await self._ask_any(questions_now)
        shown = ('key', 'index', 'asker', 'tool', 'arguments')
        return _json_response(
            {'questions': [{name: getattr(each, name) for name in shown} for each in questions]}
        )

    async def _answer_question(self, request: web.Request) -> web.StreamResponse:
        await self._authorize(request)
        fields = await _fields(request, key=str, index=int, yes=bool)
        if len(fields) < 3:
            raise _refusal(web.HTTPBadRequest, 'give key and index of the question, and yes')

        async def answering(client: AsyncioSwarmClient) -> str:
            for question in await questions_now(client):
                if (question.key, question.index) == (fields['key'], fields['index']):
                    return await answer(client, question, fields['yes'])
            return TOO_LATE

        problem = await self._ask_any(answering)
        return _json_response({'status': 'REFUSED' if problem else 'DECIDED', 'reason': problem})

    async def _ask_any(self, question: Callable[[AsyncioSwarmClient], Awaitable[T]]) -> T:
        return await self._ask_in_turn(self._clients, await self._look(), question)

    async def _ask_in_turn(
        self,
        clients: ClientPool,
        picture: SwarmView,
        question: Callable[[AsyncioSwarmClient], Awaitable[T]],
        answered: Callable[[T], bool] = lambda _: True,
    ) -> T:
        """
        Send a request to the leader, falling back to the other robots in turn.

        :param answered: returns whether a result counts as an answer; if not, the next robot is
            tried.
        """
        heard = [row.robot for row in picture.robots if row.heard]
        reason = NO_ROBOT
        unanswered: T | None = None
        for robot in dict.fromkeys([picture.to_ask, *heard]):
            namespace = self._listener.namespace_of(robot) if robot else ''
            if namespace:
                try:
                    answer = await clients.ask(namespace, question)
                except SwarmClientError as error:
                    reason = str(error)
                    continue
                if answered(answer):
                    return answer
                unanswered = answer
        if unanswered is not None:
            return unanswered
        raise _refusal(web.HTTPServiceUnavailable, reason)

    async def _whom(self, robot: str) -> tuple[str, str]:
        """Return the target robot and its namespace; '' selects the leader or any robot."""
        if not robot:
            robot = (await self._look()).to_ask
            if not robot:
                raise _refusal(web.HTTPServiceUnavailable, NO_ROBOT)
        namespace = self._listener.namespace_of(robot)
        if not namespace:
            raise _refusal(web.HTTPNotFound, f"there is no robot '{robot}'")
        return robot, namespace


async def _send(viewer: web.WebSocketResponse, text: str) -> None:
    try:
        await viewer.send_str(text)
    except (ConnectionError, RuntimeError):
        # The viewer has disconnected; its handler exits on its own.
        if not viewer.closed:
            raise


async def _add_headers(_request: web.Request, response: web.StreamResponse) -> None:
    for name, header in HEADERS.items():
        response.headers.setdefault(name, header)


def _json_response(fields: object) -> web.Response:
    return web.json_response(text=json_text(fields))


def _refusal(kind: type[web.HTTPException], reason: str) -> web.HTTPException:
    return kind(text=json_text({'error': reason}), content_type='application/json')


async def _fields(request: web.Request, **kinds: type) -> dict[str, Any]:
    """
    Return the fields of the JSON object in a request.

    :param kinds: allowed fields and their types.
    """
    if request.content_type != 'application/json':
        raise _refusal(web.HTTPUnsupportedMediaType, 'send application/json')
    try:
        fields = await request.json()
    except ValueError as error:
        raise _refusal(web.HTTPBadRequest, f'that is no JSON: {error}') from None
    if not isinstance(fields, dict):
        raise _refusal(web.HTTPBadRequest, 'send a JSON object')
    for name, given in fields.items():
        if name not in kinds:
            known = ', '.join(kinds)
            raise _refusal(web.HTTPBadRequest, f"there is no field '{name}', but {known}")
        if type(given) is not kinds[name]:
            raise _refusal(web.HTTPBadRequest, f"'{name}' must be of type {kinds[name].__name__}")
    return fields


def _answer(decision: Decision) -> dict[str, object]:
    return {
        'status': decision.status.name,
        'reason': decision.reason,
        'subject': decision.subject,
        'choice': decision.choice,
        'revision': decision.revision,
        'level': decision.level.name.lower(),
        'index': decision.index,
    }
