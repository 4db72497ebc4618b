"""Serve Model Context Protocol tools that read the swarm and make granted changes."""

from __future__ import annotations

import argparse
import asyncio
import sys

from swarm_consensus.core.client.cli.asking import add_robot_arguments, choose_robot
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.core.settings.swarm_checks import rule_warnings
from swarm_consensus.features.agents.settings import AssistantSettings

MANUAL = 'agents.md'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.epilog = 'FILE grants the changes; without it, access is read-only.'
    add_robot_arguments(parser, timeout=30.0, positional_file=True)
    parser.add_argument(
        '--port', type=int, help='serve http://127.0.0.1:PORT/mcp instead of using stdin and stdout'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    settings = AssistantSettings()
    if (described := arguments.described) is not None:
        settings = AssistantSettings.from_values(described.agents)
        for warning in rule_warnings(described):
            print(warning, file=sys.stderr)
    try:
        from swarm_consensus.features.agents.assistant.server import make_server
    except ModuleNotFoundError as error:
        if error.name != 'mcp':
            raise
        print(f'swarm mcp needs the MCP SDK: {install_command("mcp~=2.4")}', file=sys.stderr)
        return 1
    from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
    from swarm_consensus.core.client.attributes import methods_of
    from swarm_consensus.features.agents.assistant.approvals import Approvals
    from swarm_consensus.features.agents.assistant.grants import Grants
    from swarm_consensus.features.agents.assistant.robot_link import RobotLink
    from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods

    try:
        if choose_robot(arguments):
            print(f'asking {arguments.robot}; --robot chooses another', file=sys.stderr)
    except (RobotNotFoundError, ValueError) as error:
        print(error, file=sys.stderr)
        return 1
    namespace = arguments.namespace or ''
    robot = '' if arguments.namespace else arguments.robot

    async def serve() -> None:
        swarm = AsyncioBaseClient(
            robot, namespace=namespace, discovery_timeout=arguments.timeout, requester='swarm mcp'
        )
        async with RobotLink(swarm) as link:
            grants = Grants(settings.grants, settings.confirm)
            approvals = Approvals(
                methods_of(swarm, AsyncioKeyValueMethods), settings.confirm_timeout
            )
            server = make_server(swarm, grants, approvals, link)
            if arguments.port is None:
                await server.run_stdio_async()
            else:
                print(f'http://127.0.0.1:{arguments.port}/mcp', flush=True)
                await server.run_streamable_http_async(host='127.0.0.1', port=arguments.port)

    try:
        asyncio.run(serve())
    except ValueError as error:
        print(error, file=sys.stderr)
        return 1
    return 0
