"""
Dashboard server: a web page with its panels (views/console/), and the API (views/http/).

This server provides all assets, so no internet access is needed. Requests that change state need a
token (access.py). Cross-origin requests and DNS rebinding are rejected (gatekeeper.py).
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection
from functools import partial
from importlib.util import find_spec
import logging
from pathlib import Path
from typing import Any

from aiohttp import web

from swarm_consensus.core.base.values import value
from swarm_consensus.views.console.feed import ViewerFeed
from swarm_consensus.views.console.panel import PanelContext, ViewSource
from swarm_consensus.views.console.panels.controls import ControlsPanel
from swarm_consensus.views.console.panels.evidence import EvidencePanel
from swarm_consensus.views.console.panels.history import HistoryPanel
from swarm_consensus.views.console.panels.map import MapPanel
from swarm_consensus.views.console.panels.overview import OverviewPanel
from swarm_consensus.views.console.panels.robot import RobotPanel
from swarm_consensus.views.console.panels.routes import RoutesPanel
from swarm_consensus.views.console.panels.schedules import SchedulesPanel
from swarm_consensus.views.console.panels.searches import SearchesPanel
from swarm_consensus.views.console.panels.shift import ShiftPanel
from swarm_consensus.views.console.panels.work import WorkPanel
from swarm_consensus.views.console.responses import json_response
from swarm_consensus.views.fleet_map.state import FleetMapOptions
from swarm_consensus.views.http.api import HttpApi, problem_responses
from swarm_consensus.views.http.limits import BODY_BYTES_MAX
from swarm_consensus.views.http.public_address import public_address
from swarm_consensus.views.http.settings import HttpSettings
from swarm_consensus.views.live.access import Access
from swarm_consensus.views.live.gatekeeper import Gatekeeper
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.values import SwarmView

PANELS = (
    OverviewPanel,
    MapPanel,
    RoutesPanel,
    RobotPanel,
    WorkPanel,
    SchedulesPanel,
    ControlsPanel,
    SearchesPanel,
    ShiftPanel,
    EvidencePanel,
    HistoryPanel,
)
PAGE = Path(__file__).parent / 'page'
LOOPBACK_HOSTS = frozenset({'localhost', '127.0.0.1', '[::1]'})
_LOGGER = logging.getLogger(__name__)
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
    :param map_options: sources and frame of the map.
    :param page: whether to serve the page and /api/ besides /v1/.
    :param private: whether reads of the page need a token too.
    :param http: the settings of /v1/, and the public URL.
    :param remappings: the renamed services and topics of the robots; see `ClientPool`.
    """

    period_s: float = 0.5
    hosts: Collection[str] = LOOPBACK_HOSTS
    map_options: FleetMapOptions = FleetMapOptions()
    page: bool = True
    private: bool = False
    http: HttpSettings = HttpSettings()
    remappings: tuple[tuple[str, str], ...] = ()


def plotly_file() -> Path | None:
    """Return the path of the script in the plotly Python package, or None."""
    found = find_spec('plotly')
    if found is None or not found.submodule_search_locations:
        return None
    path = Path(found.submodule_search_locations[0]) / 'package_data' / 'plotly.min.js'
    return path if path.is_file() else None


class Dashboard:
    """
    Web application that serves one swarm to many browsers.

    :param listener: a `Listener` whose context has been entered, or another source.
    :param in_process: whether the source is an in-process simulation, which feeds `panels`.
    :param log: takes a line about each change.
    """

    def __init__(
        self,
        listener: ViewSource,
        access: Access,
        settings: Settings,
        in_process: bool = False,
        log: Callable[[str], object] = _LOGGER.info,
    ) -> None:
        self._settings = settings
        self._context = PanelContext(listener, access, in_process, settings.remappings)
        self._context.map_options = settings.map_options
        self.panels = tuple(kind(self._context) for kind in PANELS if settings.page)
        is_public = settings.page and not settings.private
        self._api = HttpApi(self._context, settings.http, public=is_public, log=log)
        address = public_address(settings.http.public_url)
        self._gatekeeper = Gatekeeper(
            self._context, settings.hosts, address, is_private=settings.private
        )
        # A proxy may pass on the public path, or remove it.
        self._prefixes = ('', address.path) if address and address.path else ('',)
        self._feed = ViewerFeed(self._context, self.panels, settings.period_s, self._prepare_stop)
        if isinstance(listener, Listener):
            for panel in self.panels:
                listener.attach(panel.listen)

    def app(self) -> web.Application:
        """Return the application; the caller runs it and shuts it down."""
        app = web.Application(
            middlewares=[problem_responses(self._prefixes), self._check],
            client_max_size=BODY_BYTES_MAX,
        )
        routes = self._api.routes()
        if self._settings.page:
            routes += self._page_routes()
        for prefix in self._prefixes:
            app.router.add_routes(
                web.route(x.method, prefix + x.path, x.handler, **x.kwargs) for x in routes
            )
            if self._settings.page:
                app.router.add_static(f'{prefix}/page/', PAGE)
            if self._settings.page and prefix:
                app.router.add_get(prefix, _add_slash)
        app.on_response_prepare.append(_add_headers)
        app.on_shutdown.append(self._shut_down)
        app.on_cleanup.append(self._clean_up)
        return app

    def _page_routes(self) -> list[web.RouteDef]:
        """Return the routes of the page. If it is private, those of the swarm need a token."""
        of_swarm = [
            web.get('/api/changes', self._feed.changes),
            web.get('/api/changes/consensus', self._feed.consensus),
            *(route for panel in self.panels for route in panel.routes()),
        ]
        return [
            web.get('/', self._index),
            web.get('/plotly.js', self._plotly),
            web.get('/api/access', self._may),
            web.post('/api/token', self._gatekeeper.accept_token),
            web.post('/api/forget', self._gatekeeper.forget_token),
            *map(self._guarded, of_swarm),
        ]

    def _guarded(self, route: web.RouteDef) -> web.RouteDef:
        handler: Any = route.handler
        guarded = partial(self._gatekeeper.guard, handler)
        return web.route(route.method, route.path, guarded, **route.kwargs)

    async def _shut_down(self, _app: web.Application) -> None:
        self._api.close()
        await self._feed.close()

    async def _clean_up(self, _app: web.Application) -> None:
        await asyncio.gather(*(panel.close() for panel in self.panels))
        await asyncio.gather(self._context.clients.close(), self._context.stop_clients.close())

    @web.middleware
    async def _check(
        self, request: web.Request, handler: Callable[[web.Request], Awaitable[web.StreamResponse]]
    ) -> web.StreamResponse:
        self._gatekeeper.check_site(request)
        return await handler(request)

    async def _index(self, _request: web.Request) -> web.StreamResponse:
        return web.FileResponse(PAGE / 'index.html')

    async def _may(self, _request: web.Request) -> web.StreamResponse:
        fields = {'read_only': self._context.access.read_only, 'plots': plotly_file() is not None}
        if self._settings.private:
            fields['private'] = True
        return json_response(fields)

    async def _plotly(self, _request: web.Request) -> web.StreamResponse:
        path = plotly_file()
        if path is None:
            raise web.HTTPNotFound(text='plotly is not installed')
        # The file is large, so let browsers cache and revalidate it.
        return web.FileResponse(path, headers={'Cache-Control': 'no-cache'})

    def _prepare_stop(self, view: SwarmView) -> None:
        namespace = self._context.source.namespace_of(view.to_ask)
        if namespace and not self._context.access.read_only:
            # Discovery can take seconds, so connect before the button is pressed.
            self._context.stop_clients.connect(namespace)


async def _add_slash(request: web.Request) -> web.StreamResponse:
    # The addresses in the page are relative.
    raise web.HTTPFound(f'{request.path}/')


async def _add_headers(_request: web.Request, response: web.StreamResponse) -> None:
    for name, header in HEADERS.items():
        response.headers.setdefault(name, header)
