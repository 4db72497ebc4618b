"""Every swarm.yaml that a user gets from this package, and what decides who reaches its nodes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
import json
from pathlib import Path
import re
from typing import Any

import yaml

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm, parse_swarm
from swarm_consensus.operations.setup.new_swarm import NewSwarm, RobotValues, swarm_yaml
from swarm_testing import commands
from swarm_testing.manual import PAGES, ROOT, examples, name_of, spans

DETECTOR = 'package://swarm_consensus/models/object_detector.onnx'
INIT_OPTIONS = (
    (),
    ('--nav2', '--model', DETECTOR),
    ('--network',),
    ('--network', '--nav2', '--model', DETECTOR),
    ('--hosts', 'a.local,b.local,c.local'),
)
# What `swarm init --from-robot` finds on a robot with one computer, and with two.
ROBOT_NETWORKS = ({'domain_id': 7}, {'domain_id': 7, 'graph_interface': 'usb0'})

# The parts of a DDS profile that depend on the size of a swarm and on its features.
_TUNING = re.compile(r'\s*<(discovery_config|propertiesPolicy|SPDPInterval)>.*?</\1>', re.DOTALL)
_EMPTY = re.compile(r'\s*<(\w+)>\s*</\1>')


def shipped_swarms(folder: Path) -> Iterator[tuple[str, Swarm]]:
    """Yield the files of config/ and of `swarm init`, each with its origin."""
    for file in sorted((ROOT / 'config').glob('*.yaml')):
        yield name_of(file), load_swarm(file)
    for number, options in enumerate(INIT_OPTIONS):
        code, _, errors = commands.swarm('init', str(folder / f'init_{number}'), *options)
        assert code == 0, errors
        yield f'swarm init {" ".join(options)}', load_swarm(folder / f'init_{number}/swarm.yaml')
    for network in ROBOT_NETWORKS:
        robot = RobotValues(
            name='scout',
            namespace='',
            network=network,
            worker={},
            topics={},
            velocity_message='twist',
            map_files={},
        )
        text = swarm_yaml(NewSwarm('depot', ('scout',), network=True, nav2=True, robot=robot))
        yield f'swarm init --from-robot: {network}', parse_swarm(text, folder / 'swarm.yaml')


def documented_networks() -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each section `network` that the manual shows, in a block or in a sentence."""
    for page in PAGES:
        inline = [span for span in spans(page) if span.startswith('network: {')]
        for text in (*examples(page, 'yaml'), *inline):
            content = yaml.safe_load(text)
            if isinstance(content, dict) and 'network' in content:
                yield f'{name_of(page)}: {content["network"]}', content['network']


def swarm_with(network: Mapping[str, Any], folder: Path) -> Swarm:
    """Return the smallest swarm with a section `network`."""
    content = {'swarm': 'team', 'robots': 2, 'network': network}
    return parse_swarm(json.dumps(content), folder / 'swarm.yaml', robots=[])


def network_setups(swarm: Swarm) -> set[str]:
    """Return the link and keys, and each node's environment and profile; without names or sizes."""
    network = swarm.network
    anonymous = replace(
        network,
        domain_id=1,
        dscp=True,
        static_peers=('10.0.0.1',) if network.static_peers else (),
        routers=('router',) if network.routers else (),
        interface=network.interface and 'radio',
        graph_interface=network.graph_interface and 'wire',
        certificates=network.certificates and 'tls',
    )
    setups = set()
    for spec in compose(replace(swarm, network=anonymous)):
        if spec.executable == CONSENSUS_NODE:
            link = {name: x for name, x in spec.parameters.items() if name.startswith('network.')}
            setups.add(json.dumps([link, 'keys_folder' in spec.parameters], sort_keys=True))
        graph = ''.join((json.dumps(dict(spec.environment), sort_keys=True), *spec.files.values()))
        setups.add(_EMPTY.sub('', _TUNING.sub('', graph)))
    return setups
