"""Show the running swarm in a browser, and serve its HTTP API."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Callable
from functools import partial
import os
from pathlib import Path
import signal
import socket
import ssl
import sys
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from swarm_consensus.core.client.cli.asking import add_file_arguments, add_swarm_argument
from swarm_consensus.core.client.cli.silence import warn_of_silence
from swarm_consensus.core.settings.value_check import check_value
from swarm_consensus.views.http.public_address import public_address
from swarm_consensus.views.http.settings import (
    HTTP_PARAMETERS,
    HttpSettings,
    is_loopback,
    role_entries,
)

if TYPE_CHECKING:
    from swarm_consensus.views.fleet_map.state import FleetMapOptions
    from swarm_consensus.views.live.access import Access

GROUP = 'watch'
MANUAL = 'dashboard.md'

PORT = 8420
TOKEN_VARIABLE = 'SWARM_DASHBOARD_TOKEN'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_file_arguments(parser, positional=True)
    add_swarm_argument(parser)
    parser.add_argument(
        '--host',
        default='127.0.0.1',
        help='address to listen on (default: %(default)s); 0.0.0.0 listens on all interfaces',
    )
    parser.add_argument(
        '--port',
        type=int,
        default=PORT,
        help='port to listen on (default: %(default)s); 0 picks a free port',
    )
    parser.add_argument(
        '--token-file',
        type=Path,
        help=f"file with the operator's token, created if missing; or set {TOKEN_VARIABLE} "
        '(default: a new token, printed as a link)',
    )
    parser.add_argument(
        '--role-token',
        action='append',
        default=[],
        metavar='ROLE:FILE',
        help='a token for /v1/ with the rights of a role, such as orders:orders.token; repeatable',
    )
    parser.add_argument(
        '--no-page', action='store_true', help='serve only /v1/, where reads then need a token too'
    )
    reads = parser.add_mutually_exclusive_group()
    reads.add_argument(
        '--public',
        action='store_true',
        help='let everybody who reaches the page read it and /v1/ without a token',
    )
    reads.add_argument(
        '--private',
        action='store_true',
        help='require a token for reads on loopback too, as on other addresses and behind a proxy',
    )
    parser.add_argument(
        '--public-url',
        default='',
        metavar='URL',
        help='the address at which a proxy offers this server, such as https://example.org/fleet',
    )
    parser.add_argument(
        '--rate-max',
        type=int,
        default=HttpSettings().rate_max,
        metavar='COUNT',
        help='requests a second of one token at /v1/ (default: %(default)s)',
    )
    parser.add_argument(
        '--streams-max',
        type=int,
        default=HttpSettings().streams_max,
        metavar='COUNT',
        help='open event streams and waits of one token (default: %(default)s)',
    )
    parser.add_argument('--certificate', type=Path, help='PEM certificate file; enables TLS')
    parser.add_argument('--key', type=Path, help="PEM file with the certificate's private key")
    floor = parser.add_mutually_exclusive_group()
    floor.add_argument(
        '--map', type=Path, metavar='FILE', help='Nav2 map file (YAML) with the floor plan'
    )
    floor.add_argument(
        '--map-topic',
        default='',
        metavar='TOPIC',
        help="topic with the floor plan (default: the site's map, /map, or a robot's map)",
    )
    parser.add_argument(
        '--map-frame',
        default='',
        metavar='FRAME',
        help='frame of the map and of the tasks (default: that of the objects, or `map`)',
    )
    parser.add_argument(
        '--public-map',
        action='store_true',
        help='show floor plan, poses and plans from `station_topics` to every reader of the page',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    from swarm_consensus.views.live.access import AccessError, tls_context

    if bool(arguments.certificate) != bool(arguments.key):
        print('give --certificate and --key together', file=sys.stderr)
        return 2
    try:
        http = _http_settings(arguments)
        access, login = _access(arguments, http)
        tls = tls_context(http)
        map_options = _map_options(arguments)
    except (AccessError, OSError, ValueError) as error:
        print(error, file=sys.stderr)
        return 2
    if arguments.public and _is_on_network(arguments):
        print('--public: everybody on the network can read this page and /v1/', file=sys.stderr)
    if not is_loopback(arguments.host) and tls is None:
        print(
            'everybody on the network can intercept the token: give --certificate and --key, '
            'or serve at loopback behind `ssh -L` or a proxy',
            file=sys.stderr,
        )
    try:
        return asyncio.run(_serve(arguments, access, login, tls, map_options, http))
    except OSError as error:
        print(f'cannot serve at {arguments.host}:{arguments.port}: {error}', file=sys.stderr)
        return 1


def _is_on_network(arguments: argparse.Namespace) -> bool:
    return bool(arguments.public_url) or not is_loopback(arguments.host)


def _is_private(arguments: argparse.Namespace) -> bool:
    """Return whether reads need a token."""
    return bool(arguments.private) or (_is_on_network(arguments) and not arguments.public)


def _access(
    arguments: argparse.Namespace, http: HttpSettings
) -> tuple[Access, Callable[[str], str]]:
    """Return the tokens, and a function that says how to log in at a URL."""
    from swarm_consensus.views.live.access import (
        Access,
        AccessError,
        login_link,
        new_token,
        read_role_tokens,
        token_from,
    )

    token = os.environ.get(TOKEN_VARIABLE, '')
    if arguments.token_file is not None:
        token = token_from(arguments.token_file)
    access = Access(token, read_role_tokens(http))
    if arguments.no_page:
        if arguments.public:
            raise AccessError('with --no-page, reads always need a token; remove --public')
        if not access.tokens:
            raise AccessError('--no-page needs a token: give --role-token or --token-file')
    elif access.read_only:
        token = new_token()
        return Access(token, access.tokens), partial(login_link, token=token)
    # A given token outlives this process, so it must stay out of a journal or a log file.
    if token and sys.stdout.isatty():
        return access, partial(login_link, token=token)
    return access, lambda url: f"{url} with the operator's token"


def _page_url(served_url: str, public_url: str) -> str:
    """Return the URL at which browsers reach the page."""
    if public := public_address(public_url):
        return f'{public.url}/'
    parts = urlsplit(served_url)
    if parts.hostname in (None, '0.0.0.0', '::'):
        return f'{parts.scheme}://{socket.gethostname()}:{parts.port}/'
    return served_url


def _http_settings(arguments: argparse.Namespace) -> HttpSettings:
    for parameter in HTTP_PARAMETERS:
        if parameter.name in ('rate_max', 'streams_max'):
            check_value(parameter, getattr(arguments, parameter.name))
    public_address(arguments.public_url)
    return HttpSettings(
        public_url=arguments.public_url,
        tokens=tuple(arguments.role_token),
        certificate=str(arguments.certificate or ''),
        key=str(arguments.key or ''),
        rate_max=arguments.rate_max,
        streams_max=arguments.streams_max,
        roles=tuple(role_entries(arguments.described.roles)) if arguments.described else (),
    )


def _map_options(arguments: argparse.Namespace) -> FleetMapOptions:
    from swarm_consensus.core.base.graph.topic_names import validate_topic
    from swarm_consensus.views.fleet_map.floor import read_map_file
    from swarm_consensus.views.fleet_map.state import FleetMapOptions

    topic = arguments.map_topic and f'/{arguments.map_topic.removeprefix("/")}'
    validate_topic('--map-topic', topic)
    floor = None if arguments.map is None else read_map_file(arguments.map)
    site_map = arguments.described.site.get('map') if arguments.described else ''
    if site_map and floor is None and not topic:
        try:
            floor = read_map_file(Path(site_map))
        except ValueError as error:
            # A laptop may have only the swarm.yaml.
            print(f'warning: site.map: {error}', file=sys.stderr)
    return FleetMapOptions(floor, topic, arguments.map_frame, arguments.public_map)


async def _serve(
    arguments: argparse.Namespace,
    access: Access,
    login: Callable[[str], str],
    tls: ssl.SSLContext | None,
    map_options: FleetMapOptions,
    http: HttpSettings,
) -> int:
    from swarm_consensus.views.live.listener import Listener
    from swarm_consensus.views.live.server import LOOPBACK_HOSTS, Dashboard, Settings
    from swarm_consensus.views.live.serving import served

    hosts = LOOPBACK_HOSTS if is_loopback(arguments.host) else ()
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, stop.set)
    settings = Settings(
        hosts=hosts,
        map_options=map_options,
        page=not arguments.no_page,
        private=_is_private(arguments),
        http=http,
    )
    with Listener(arguments.swarm, follows_work=settings.page) as listener:
        app = Dashboard(listener, access, settings).app()
        silence = warn_of_silence(
            lambda: listener.look().swarm, 'a swarm_status topic', arguments.described
        )
        try:
            async with served(app, arguments.host, arguments.port, tls) as url:
                print(url, flush=True)
                if settings.page:
                    print(f'log in at {login(_page_url(url, http.public_url))}', flush=True)
                await stop.wait()
        finally:
            silence.cancel()
    return 0
