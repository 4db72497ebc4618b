"""Show the running swarm in a browser, with buttons to propose and to transfer leadership."""

from __future__ import annotations

import argparse
import asyncio
import ipaddress
import os
from pathlib import Path
import signal
import ssl
import sys
from typing import TYPE_CHECKING

from swarm_consensus.core.cli.asking import add_file_arguments, add_swarm_argument
from swarm_consensus.core.cli.silence import warn_of_silence

if TYPE_CHECKING:
    from swarm_consensus.views.fleet_map.state import FleetMapOptions
    from swarm_consensus.views.live.access import Access

GROUP = 'watch'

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


def is_loopback(host: str) -> bool:
    """Return whether an address is reachable only from this machine."""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == 'localhost'


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    try:
        import aiohttp  # noqa: F401
    except ImportError:
        print(NO_AIOHTTP, file=sys.stderr)
        return 2
    from swarm_consensus.views.live.access import Access, AccessError, token_from

    if bool(arguments.certificate) != bool(arguments.key):
        print('give --certificate and --key together', file=sys.stderr)
        return 2
    try:
        token = os.environ.get(TOKEN_VARIABLE, '')
        if arguments.token_file is not None:
            token = token_from(arguments.token_file)
        access = Access(token)
        tls = None
        if arguments.certificate:
            tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            tls.load_cert_chain(arguments.certificate, arguments.key)
        map_options = _map_options(arguments)
    except (AccessError, OSError, ValueError) as error:
        print(error, file=sys.stderr)
        return 2
    if not is_loopback(arguments.host):
        print('everybody on the network can read this page', file=sys.stderr)
        if tls is None and not access.read_only:
            print(
                'and can intercept the token: give --certificate and --key, or serve at loopback '
                'behind `ssh -L` or a proxy',
                file=sys.stderr,
            )
    try:
        return asyncio.run(_serve(arguments, access, tls, map_options))
    except OSError as error:
        print(f'cannot serve at {arguments.host}:{arguments.port}: {error}', file=sys.stderr)
        return 1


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
) -> int:
    from aiohttp import web

    from swarm_consensus.views.live.listener import Listener
    from swarm_consensus.views.live.server import LOOPBACK_HOSTS, Dashboard, Settings

    hosts = LOOPBACK_HOSTS if is_loopback(arguments.host) else ()
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, stop.set)
    with Listener(arguments.swarm) as listener:
        dashboard = Dashboard(listener, access, Settings(hosts=hosts, map_options=map_options))
        runner = web.AppRunner(dashboard.app(), access_log=None)
        await runner.setup()
        silence = warn_of_silence(
            lambda: listener.look().swarm, 'a swarm_status topic', arguments.described
        )
        try:
            site = web.TCPSite(runner, arguments.host, arguments.port, ssl_context=tls)
            await site.start()
            port = runner.addresses[0][1]
            scheme = 'https' if tls else 'http'
            name = f'[{arguments.host}]' if ':' in arguments.host else arguments.host
            print(f'{scheme}://{name}:{port}/', flush=True)
            if access.read_only:
                print('read only: there is no token', file=sys.stderr, flush=True)
            await stop.wait()
        finally:
            silence.cancel()
            await runner.cleanup()
    return 0
