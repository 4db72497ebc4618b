"""The real endpoints of each node match its manifest, so it follows `topics` in swarm.yaml."""

from __future__ import annotations

import socket

import numpy as np
import pytest
from swarm_testing.http_api import POINT, Api
from swarm_testing.monitoring import free_ports
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import linear_model
from swarm_testing.polling import wait_until
from swarm_testing.swarm_processes import shared_processes
import yaml

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.manifest import executables
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.names.topics import NAMES
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.simulation.node.simulated import simulated
from swarm_consensus.views.view_spec import compose_view

SWARM = """
swarm: renamed
robots: 1
velocity_gate: {enabled: true}
worker: {type: nav2, docking: nav2}
site:
  map: MAP
  right_of_way: true
  dock_distance: 0.3
  locations: {charger: {at: [1.0, 7.0], heading: 180 deg, charger: true}}
consensus: {objects: true, memory: true}
subjects:
  door: {labels: [open, closed]}
  hatch: {labels: [open, closed], evidence_age_max: 0}
  level: {numbers: [height], tolerance: 0.1}
  place: {numbers: [x, y], tolerance: 0.1}
  intruder: {detect: person}
  corner: {detect: barrel, zone: [[4, 1], [5, 1], [5, 2]]}
rules:
  corner: {unless: absent, speed: 0.2, within: 1, topic: corner}
detections:
  - {subject: intruder, topic: boxes}
measurements:
  - {subject: level, topic: range, fields: range, deviation: 0.02}
  - {subject: door, topic: barrier, accuracy: 0.9}
inference:
  - task: detection
    model: package://swarm_consensus/models/object_detector.onnx
    places: depth
  - {subject: door, model: door.onnx, input: tensor, exchange: door}
  - {subject: place, task: regression, model: door.onnx, input: tensor, deviation: 0.1}
judges:
  - {subject: hatch, question: Open, endpoint: 'http://127.0.0.1:PORT/v1', input: image, recall: 1}
http: {port: HTTP, tokens: ['orders:orders.token']}
simulation: {localization: amcl}
"""
RENAMED = {name.key: name.name.removeprefix('~/') + '_renamed' for name in NAMES}
# The nodes of Gazebo get the rules of sim_node. station_node takes the names as parameters.
NOT_STARTED = {'gazebo_node', 'gazebo_bridge', 'station_node'}
# These endpoints need a first request, keys, a publisher, a dock, a frame, or `map_from_objects`.
NOT_CREATED = {
    'consensus_node': {
        ('publisher', 'tf'),
        ('publisher', 'localization_pose'),
        ('service', 'list_keys'),
        ('service', 'change_keys'),
    },
    'agent_node': {('service', 'recall'), ('subscription', 'local_channel')},
    'inference_node': {('subscription', 'map')},
    'measurement_node': {('subscription', key) for key in ('tf', 'tf_static', 'amcl_pose', 'pose')},
    'nav_worker': {
        ('service', 'report_task'),
        ('subscription', 'local_channel'),
        ('subscription', 'scan'),
    },
    'view_node': {('service', 'explain_work')},
}


def declared(executable):
    """Return the pairs of endpoint and key in the manifest."""
    if executable == CONSENSUS_NODE:
        return {(end, name.key) for name in NAMES for end in name.ends}
    _, node = executables()[executable]
    keys = {'publisher': node.publishes, 'subscription': node.subscribes, 'service': node.services}
    return {(end, key) for end in keys for key in keys[end]}


def endpoints(node, spec):
    """Yield the kind and the name of each endpoint. An action counts as a service."""
    if (spec.name, spec.namespace) not in node.get_node_names_and_namespaces():
        return
    for end, query in (
        ('publisher', node.get_publisher_names_and_types_by_node),
        ('subscription', node.get_subscriber_names_and_types_by_node),
        ('service', node.get_service_names_and_types_by_node),
        ('service', node.get_client_names_and_types_by_node),
    ):
        for full_name, _ in query(spec.name, spec.namespace):
            name, is_action, _ = full_name.partition('/_action/')
            name = name.removeprefix(f'{spec.full_name}/').removeprefix('/robot_1/')
            yield 'service' if is_action else end, name


def test_every_node_follows_every_renamed_name(tmp_path, repository):
    pytest.importorskip('mujoco')
    linear_model(tmp_path / 'door.onnx', [1, 2], np.eye(2, dtype=np.float32))
    with (
        socket.create_server(('127.0.0.1', 0)) as language_model,
        shared_processes(tmp_path) as processes,
        NodeProbe('/') as probe,
    ):
        text = SWARM.replace('PORT', str(language_model.getsockname()[1]))
        text = text.replace('MAP', str(repository / 'worlds' / 'two_rooms' / 'map.yaml'))
        port = free_ports(1)
        text = text.replace('HTTP', str(port))
        (tmp_path / 'swarm.yaml').write_text(text + yaml.dump({'topics': RENAMED}))
        swarm = load_swarm(tmp_path / 'swarm.yaml')
        specs = [*simulated(swarm), compose_view(swarm)]
        started = {spec.executable for spec in specs}
        assert executables().keys() - started == NOT_STARTED
        running = {}
        for command in node_commands(specs, tmp_path):
            running[command.label] = processes.start(list(command.arguments), command.label)

        expected = {
            (executable, end, RENAMED[key])
            for executable in started
            for end, key in declared(executable) - NOT_CREATED.get(executable, set())
        }
        old_names = {name.name.removeprefix('~/') for name in NAMES}

        def missing():
            found = {(x.executable, *end) for x in specs for end in endpoints(probe.node, x)}
            undeclared = [(node, end, name) for node, end, name in found if name in old_names]
            assert not undeclared, f'add these to the manifests: {undeclared}'
            return expected - found

        wait_until(missing, lambda rest: not rest)

        # http_node creates its clients for a request.
        running['robot_1/http_node'].wait_for_output('serving http')
        token = (tmp_path / 'orders.token').read_text().strip()
        with Api(f'http://127.0.0.1:{port}', token) as api:
            wait_until(lambda: api.put('tasks/box', json={'at': POINT}).is_success)
