"""
No topic value crashes a node: real processes get mutated messages on all subscriptions.

A seed fixes the mutations of each topic, but not how the processes interleave. A failure prints the
last mutations. The scene must include each sensor that a node subscribes to only once it has a
publisher.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count
import json
from pathlib import Path
from random import Random
import threading
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticArray
from geometry_msgs.msg import PoseWithCovarianceStamped
from nav_msgs.msg import Odometry
import numpy as np
import pytest
from rosgraph_msgs.msg import Clock
from swarm_testing import sensor_scene as sensors
from swarm_testing.nav_robot import Body, FaultyNavigator
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import answering_model, linear_model
from swarm_testing.processes import ProcessGroup
from swarm_testing.seeds import BASE, TIMES
from swarm_testing.swarm_probe import DECIDED
from swarm_testing.topic_fuzzer import TopicFuzzer
import yaml

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.msg import Frame, ObjectMap, Task
from swarm_consensus.simulation.gazebo import arena_sdf, bridge_config, robot_model, sdf
from swarm_consensus.simulation.manifest import GAZEBO_NODE
from swarm_consensus.simulation.node import settings
from swarm_consensus.simulation.node.simulated import simulated
from swarm_consensus.srv import AddTask
from swarm_consensus.views.view_spec import compose_view

pytestmark = [pytest.mark.seeds, pytest.mark.parametrize('seed', range(BASE, BASE + TIMES))]

ROUNDS = 20 if TIMES == 1 else 300
LABELS = ['barrel', 'box']
SUBJECTS = ('sign', 'thing', 'image', 'laser_scan', 'tensor')
WORDS = (
    *('robot_1', 'robot_2', 'sign/a', 'thing/object_1', 'signs', 'far'),
    *(*SUBJECTS, *LABELS, *sensors.WORDS),
)


class LanguageModel(BaseHTTPRequestHandler):
    """Mock language model that chooses the first option of every question."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers['Content-Length']))
        body = json.dumps({'choices': [{'message': {'content': 'A'}}]}).encode()
        self.send_response(200)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Suppress logging."""


@pytest.fixture
def endpoint() -> Iterator[str]:
    with ThreadingHTTPServer(('127.0.0.1', 0), LanguageModel) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield f'http://127.0.0.1:{server.server_port}/v1'
        server.shutdown()
        thread.join()


@pytest.fixture
def probe(processes: ProcessGroup) -> Iterator[NodeProbe]:
    with NodeProbe('/robot_1') as it:
        yield it


def swarm_of(folder: Path, **sections: Any) -> Swarm:
    common = {
        'swarm': 'extreme',
        'storage': {'folder': str(folder / 'storage')},
        'subjects': {name: {'labels': LABELS, 'deadline': 3.0} for name in SUBJECTS},
    }
    text = yaml.safe_dump(json.loads(json.dumps(common | sections)))
    return parse_swarm(text, folder / 'swarm.yaml')


def detector(folder: Path, name: str, **more: Any) -> dict[str, Any]:
    model = answering_model(
        folder / 'detector.onnx',
        [1, 3, sensors.HEIGHT, sensors.WIDTH],
        {'output0': np.array([[(*sensors.BOX, 0.9, 0)]], np.float32)},
        {'names': "{0: 'barrel'}", 'end2end': 'True'},
    )
    given = {'task': 'detection', 'model': str(model), 'topic': 'camera/image_raw'}
    given['blind_camera'] = 'report'  # extreme images must reach the model
    return {'name': name} | given | more


def classifier(folder: Path, name: str, shape: Sequence[int], **more: Any) -> dict[str, Any]:
    weights = np.full((int(np.prod(shape)), len(LABELS)), (0.01, -0.01), np.float32)
    model = linear_model(folder / f'{name}.onnx', shape, weights)
    return {'name': name, 'input': name, 'subject': name, 'model': str(model)} | more


def below(robot: str, messages: Mapping[str, Any]) -> dict[str, Any]:
    return {f'/{robot}/{topic}': message for topic, message in messages.items()}


def add_task(probe: NodeProbe, x: float, y: float) -> Callable[[], set[str]]:
    """Return a function that requests a task and reports it missing until it is added."""
    client, asked = probe.node.create_client(AddTask, 'add_task'), []
    request = AddTask.Request(task=Task(task='far', x=x, y=y), request_id='far')

    def missing() -> set[str]:
        if any(each.done() and each.result().status == DECIDED for each in asked):
            return set()
        if client.service_is_ready() and (len(asked) < 2 or asked[-1].done()):
            asked.append(client.call_async(request))
        return {'task'}

    return missing


def is_namesake(valid: Any, mutated: Any) -> bool:
    """Return whether a frame looks like a name conflict, on which a robot exits by design."""
    return (
        isinstance(valid, Frame)
        and mutated.sender in ('robot_1', 'robot_2')
        and (mutated.sender, mutated.nonce) != (valid.sender, valid.nonce)
    )


def fuzz(
    processes: ProcessGroup,
    probe: NodeProbe,
    folder: Path,
    seed: int,
    nodes: Sequence[NodeSpec],
    scene: Callable[[], Mapping[str, Any]],
    missing: Callable[[], set[str]],
) -> str:
    """
    Start nodes, wait until the valid scene works, and mutate it; returns a summary.

    :param missing: function that returns the names of the checks that do not pass yet.
    """
    for command in node_commands(nodes, folder):
        environment = {**command.environment, **(processes.environment or {})}
        processes.start(command.arguments, command.label, environment)
    fuzzer = TopicFuzzer(probe, seed, scene, WORDS, is_namesake)

    def check() -> None:
        for each in processes.processes:
            assert each.alive and 'Traceback' not in each.output, '\n'.join(
                [*fuzzer.log, f'{each.name} failed with SEED_BASE={seed}:', each.output[-3000:]]
            )

    waiting_for: set[str] = set()

    def is_ready() -> bool:
        nonlocal waiting_for
        fuzzer.play()
        check()
        fuzzer.discover()
        known = set(fuzzer.subscribed).union(*fuzzer.subscribed.values())
        before = waiting_for
        waiting_for = missing() | ({node.full_name for node in nodes} | scene().keys()) - known
        if waiting_for != before:
            print('waiting for', sorted(waiting_for))
        return not waiting_for

    probe.wait_for(is_ready)
    # Start mutating topics one by one, because a stop or a broken transform would mask other
    # values.
    for round_ in range(ROUNDS):
        progress = round_ / ROUNDS
        fuzzer.play(lambda topic, now=progress: Random(f'{seed}{topic}').uniform(-0.3, 0.7) <= now)
        check()
        if round_ % 10 == 0 and progress < 0.95:
            fuzzer.discover()
    assert set().union(*fuzzer.subscribed.values()) == fuzzer.sent.keys()
    for _ in range(10):
        fuzzer.play()
    for node in nodes:
        check()
        assert probe.state(node.full_name) == 'active'
    for each in processes.processes:
        each.ask_to_end()
    for each in processes.processes:
        assert (each.wait(), 'Traceback' in each.output) == (0, False), each.output[-3000:]
    return f'{fuzzer.sent.total()} messages on {len(fuzzer.sent)} topics of {len(nodes)} nodes'


@pytest.mark.soak
def test_robots_with_all_features_survive_fuzzed_messages(
    processes, probe, tmp_path, endpoint, figure, seed
):
    image = [1, 3, sensors.HEIGHT, sensors.WIDTH]
    detectors = [
        detector(tmp_path, f'{each["places"]}_{number}', **each)
        for number, each in enumerate(sensors.PLACES)
    ]
    detectors[-1] |= {'input': 'compressed_image', 'topic': 'camera/image_raw/compressed'}
    classifiers = [
        classifier(tmp_path, 'image', image, topic='camera/image_raw', subject_from='frame_id'),
        classifier(tmp_path, 'laser_scan', [1, sensors.RAYS], exchange='signs'),
        classifier(tmp_path, 'tensor', [1, sensors.TENSOR_SIZE]),
    ]
    judge = {'subject': 'sign', 'question': 'What?', 'endpoint': endpoint, 'period': 0.5}
    first = {
        'name': 'robot_1',
        'consensus': {'objects': True, 'memory_camera': 'camera/image_raw'},
        'inference': detectors + classifiers,
        'judges': [judge | {'input': 'image', 'topic': 'camera/image_raw'}],
        'worker': {'type': 'nav2'},
    }
    second = {'map_from_objects': True, 'record': str(tmp_path / 'record')}
    swarm = swarm_of(
        tmp_path,
        robots=[first, {'name': 'robot_2', 'consensus': second}],
        consensus={'memory': True, 'objects_subject': 'thing', 'election_ticks': 100},
        velocity_gate={'enabled': True},
        streams={'odometry': {'topic': 'odom'}},
    )

    def scene() -> dict[str, Any]:
        now = probe.node.get_clock().now().to_msg()
        # One robot uses the shared /tf, and the other has its own.
        return {
            '/tf': sensors.motion('robot_1', now, localized=True),
            '/tf_static': sensors.mounts('robot_1'),
            **below('robot_1', sensors.camera('robot_1', now)),
            '/robot_1/scan': sensors.scan('robot_1', now),
            '/robot_1/tensor': sensors.tensor(),
            '/robot_1/battery_state': sensors.battery(now),
            '/robot_1/amcl_pose': sensors.pose(PoseWithCovarianceStamped, 'map', now),
            '/robot_1/odom': sensors.pose(Odometry, 'robot_1/odom', now),
            '/robot_1/cmd_vel_in': sensors.command(),
            '/robot_1/detections_3d': sensors.landmarks('robot_1', now),
            '/robot_2/tf': sensors.motion('robot_2', now, localized=False),
            '/robot_2/tf_static': sensors.mounts('robot_2'),
            '/robot_2/amcl_pose': sensors.pose(Odometry, 'robot_2/odom', now),
            '/robot_2/odom': sensors.pose(Odometry, 'robot_2/odom', now),
            '/robot_2/cmd_vel_in': sensors.command(now),
            '/robot_2/detections_3d': sensors.landmarks('robot_2', now),
        }

    body = Body(probe.node, 'robot_1', period_s=0.2)
    body.located = False
    navigator = FaultyNavigator(probe.node, body)
    task_missing = add_task(probe, 500.0, 0.0)
    diagnostics = probe.collect(DiagnosticArray, '/diagnostics', 100)
    maps = probe.collect(ObjectMap, '/robot_2/object_map')

    def missing() -> set[str]:
        """Return the pending checks: places from all detectors, a shared map, driving."""
        placing = {
            status.name
            for message in diagnostics
            for status in message.status
            for pair in status.values
            if pair.key == 'detections used' and pair.value != '0'
        }
        is_shared = any(len(each.voters) == 2 for message in maps for each in message.objects)
        return (
            {f'robot_1/{each["name"]}: places' for each in detectors} - placing
            | task_missing()
            | {name for name, works in (('map', is_shared), ('goal', navigator.goals)) if not works}
        )

    nodes = [*compose(swarm), compose_view(swarm)]
    figure(fuzz(processes, probe, tmp_path, seed, nodes, scene, missing))


def simulated_robot(folder: Path, **more: Any) -> list[NodeSpec]:
    robot = {'worker': {'type': 'nav2'}, 'velocity_gate': {'enabled': True}}
    return simulated(swarm_of(folder, robots=1, simulation={'camera_rate': 0.0}, **robot, **more))


@pytest.mark.soak
def test_embedded_simulation_and_its_robot_survive_fuzzed_messages(
    processes, probe, tmp_path, figure, seed
):
    pytest.importorskip('mujoco')
    nodes = simulated_robot(tmp_path)
    figure(fuzz(processes, probe, tmp_path, seed, nodes, dict, add_task(probe, 1.0, 1.0)))


@pytest.mark.soak
def test_gazebo_node_and_its_robot_survive_fuzzed_messages(
    processes, probe, tmp_path, figure, seed
):
    """gazebo_node survives mutated messages; the scene replaces Gazebo and its bridge."""
    world, *robot = simulated_robot(
        tmp_path,
        consensus={'objects': True, 'memory': True},
        inference=[detector(tmp_path, 'detector', places='depth')],
    )
    arena = settings.arena_from(world.parameters)
    settings.write_arena(arena, tmp_path / settings.ARENA_FILE)
    model = robot_model.instance(arena_sdf.robot(4 / 3), 'robot_1', '/robot_1', 9)
    sdf.write(model, tmp_path / 'robot_1.sdf')
    parameters = {**world.parameters, 'directory': str(tmp_path)}
    world = replace(world, executable=GAZEBO_NODE, name=GAZEBO_NODE, parameters=parameters)
    rounds = count(20)

    def scene() -> dict[str, Any]:
        seconds, part = divmod(next(rounds), 20)
        now = Time(sec=seconds, nanosec=part * 50_000_000)
        truth, start = sensors.pose(Odometry, 'world', now), arena.starts['robot_1']
        truth.pose.pose.position.x, truth.pose.pose.position.y = start[:2]
        camera = sensors.camera('robot_1', now)
        used = ('camera/camera_info', 'camera/depth/image_raw', 'camera/image_raw')
        return {
            bridge_config.RAW_CLOCK: Clock(clock=now),
            '/tf': sensors.motion('robot_1', now, localized=False),
            '/tf_static': sensors.mounts('robot_1'),
            f'/robot_1/{robot_model.GROUND_TRUTH}': truth,
            '/robot_1/scan': sensors.scan('robot_1', now),
            **below('robot_1', {topic: camera[topic] for topic in used}),
        }

    nodes = [world, *robot]
    figure(fuzz(processes, probe, tmp_path, seed, nodes, scene, add_task(probe, 1.0, 1.0)))
