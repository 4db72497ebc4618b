"""Show the running swarm in a browser, and serve its HTTP API."""

from __future__ import annotations

import argparse
import asyncio
import os
from pathlib import Path
import signal
import ssl
import sys
from typing import TYPE_CHECKING

from swarm_consensus.core.cli.asking import add_file_arguments, add_swarm_argument
from swarm_consensus.core.cli.silence import warn_of_silence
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
NO_AIOHTTP = 'the dashboard needs aiohttp: pip install aiohttp plotly'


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
        help='file with the token for the buttons, created if missing; '
        f'or set {TOKEN_VARIABLE}. Without a token: read only',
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
    parser.add_argument(
        '--private', action='store_true', help='require a token for all reads, also of the page'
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
    try:
        import aiohttp  # noqa: F401
    except ImportError:
        print(NO_AIOHTTP, file=sys.stderr)
        return 2
    from swarm_consensus.views.live.access import (
        Access,
        AccessError,
        read_role_tokens,
        tls_context,
        token_from,
    )

    if bool(arguments.certificate) != bool(arguments.key):
        print('give --certificate and --key together', file=sys.stderr)
        return 2
    try:
        token = os.environ.get(TOKEN_VARIABLE, '')
        if arguments.token_file is not None:
            token = token_from(arguments.token_file)
        http = _http_settings(arguments)
        access = Access(token, read_role_tokens(http))
        if arguments.no_page and not access.tokens:
            raise AccessError('--no-page needs a token: give --role-token or --token-file')
        if arguments.private and not arguments.no_page and access.read_only:
            raise AccessError("--private needs an operator's token: give --token-file")
        tls = tls_context(http)
        map_options = _map_options(arguments)
    except (AccessError, OSError, ValueError) as error:
        print(error, file=sys.stderr)
        return 2
    is_exposed = not is_loopback(arguments.host)
    if (is_exposed or http.public_url) and not (arguments.no_page or arguments.private):
        print('everybody on the network can read this page; see --private', file=sys.stderr)
    if is_exposed and tls is None and access.tokens:
        print(
            'everybody on the network can intercept the token: give --certificate and --key, '
            'or serve at loopback behind `ssh -L` or a proxy',
            file=sys.stderr,
        )
    try:
        return asyncio.run(_serve(arguments, access, tls, map_options, http))
    except OSError as error:
        print(f'cannot serve at {arguments.host}:{arguments.port}: {error}', file=sys.stderr)
        return 1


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
    from swarm_consensus.core.graph.topic_names import validate_topic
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
        private=arguments.private,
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
                if not access.tokens:
                    print('read only: there is no token', file=sys.stderr, flush=True)
                await stop.wait()
        finally:
            silence.cancel()
    return 0
