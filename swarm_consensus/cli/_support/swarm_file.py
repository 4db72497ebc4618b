"""Points a verb at the swarm of a swarm.yaml, by setting the environment of its ROS contexts."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import replace
import importlib
import os
import sys

from swarm_consensus.core.ros.processes.domains import graph_domain, link_domain
from swarm_consensus.core.ros.processes.parameter_file import lasting_tool_environment
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm


def run_with_file(run: Callable[[argparse.Namespace], int], arguments: argparse.Namespace) -> int:
    """Run a verb that was given the file; see `asking.add_file_arguments`."""
    try:
        swarm = load_swarm(arguments.swarm_file, robots=[])
    except SwarmFileError as error:
        if getattr(arguments, 'json', False) and hasattr(arguments, 'print_file_error_as_json'):
            arguments.print_file_error_as_json(error)
        else:
            print(error, file=sys.stderr)
        return 1
    network = swarm.network
    domains = [graph_domain(swarm.network)]
    # The defaults of the domains depend on the environment, which changes below.
    fixed = replace(network, domain_id=domains[0], link_domain_id=link_domain(network))
    swarm = replace(swarm, network=fixed)
    started: Callable[[], bool] | None = None
    with ExitStack() as stack:
        if network.link != 'shared':
            # Imported late, since it loads the cryptography.
            from swarm_consensus.features.admin.stations.own_station import station_domain
            from swarm_consensus.features.admin.stations.station_spec import station_graph

            try:
                domain, started = stack.enter_context(station_domain(swarm, arguments.station))
            except (ValueError, OSError, RuntimeError) as error:
                print(f'no station can start: {error}', file=sys.stderr)
                print('only a robot that runs on this host can be reached', file=sys.stderr)
            else:
                network = station_graph(network, domain)
                domains = [domain, *domains]
        stack.enter_context(_environment(lasting_tool_environment(network)))
        if started is not None and getattr(arguments, 'waits_for_station', True):
            # The verb needs the client anyway, and the station is starting meanwhile.
            importlib.import_module('swarm_consensus.client')
            if not started():
                return 1
        arguments.described = swarm
        arguments.domains = tuple(dict.fromkeys(domains))
        if getattr(arguments, 'swarm', None) == '':
            arguments.swarm = swarm.name
        if getattr(arguments, 'namespace', '') is None:
            moved = {x.name: x.namespace for x in swarm.robots if x.namespace != f'/{x.name}'}
            arguments.namespace = moved.get(arguments.robot)
        return run(arguments)


@contextmanager
def _environment(variables: Mapping[str, str]) -> Iterator[None]:
    before = dict(os.environ)
    os.environ.update(variables)
    try:
        yield
    finally:
        for name in variables.keys() - before.keys():
            del os.environ[name]
        os.environ.update(before)
