"""Positions from a simulated camera, by depth and by ground plane, match the ground truth."""

from __future__ import annotations

from collections.abc import Mapping
import json
import math
from pathlib import Path
import sys
from typing import Any

from geometry_msgs.msg import Twist
import numpy as np
import pytest
from swarm_testing.node_probe import NodeProbe
from swarm_testing.processes import ProcessGroup
from swarm_testing.sim_world import WorldTime, start_world
from vision_msgs.msg import Detection3DArray

from swarm_consensus.core.base.geometry.transforms import (
    NoTransformError,
    Transform,
    TransformBuffer,
)
from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.physics import missing
from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS
from swarm_consensus.simulation.node.settings import arena_from

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')

# One object of each kind stands about 3 m from the robot, which turns past them.
WORLD = {
    'robots': ['robot_1'],
    'seed': 31,
    'starts': [6.5, 4.4, -0.3],
    'map_frame': 'map',
    'image_width': 320,
    'image_height': 240,
    'camera_rate': 5.0,
}
TURN_RADPS, TURN_RAD = -0.4, 3.7
NEAR_M, FAR_M = 2.5, 3.5
# Largest lateral offset, as a fraction of the distance ahead, at which an object is fully in the
# image.
ASIDE = 0.5
# A detection farther than this from every object matches none of them.
APART_M = 0.8
LIMITS_M = {'depth': 0.05, 'ground': 0.15}


def detect(processes: ProcessGroup, model: Path, places: str) -> None:
    """Start an inference_node with `detections_3d` remapped to `by_<places>`."""
    command = [sys.executable, '-m', 'swarm_consensus.inference.node.inference_node', '--ros-args']
    command += ['-r', '__ns:=/robot_1', '-r', f'__node:=by_{places}']
    command += ['-r', f'detections_3d:=by_{places}']
    parameters = {
        'task': 'detection',
        'model': str(model),
        'topic': 'camera/image_raw',
        'places': places,
        'use_sim_time': True,
    }
    for name, value in parameters.items():
        command += ['-p', f'{name}:={json.dumps(value)}']
    processes.start(command, places)


def camera_of(message: Any, transforms: TransformBuffer) -> Transform:
    """Return the camera pose at the stamp of the message."""
    stamp_ns = message.header.stamp.sec * 1_000_000_000 + message.header.stamp.nanosec
    return transforms.lookup('map', message.header.frame_id, stamp_ns)


def is_placed(message: Any, transforms: TransformBuffer) -> bool:
    try:
        camera_of(message, transforms)
    except NoTransformError:
        return False
    return True


def errors_of(
    messages: list[Any], arena: Arena, transforms: TransformBuffer
) -> tuple[list[float], list[bool]]:
    """Return the position errors at about 3 m, and whether each label is correct."""
    errors, named = [], []
    for message in messages:
        camera = camera_of(message, transforms)
        for found in message.detections:
            position = found.results[0].pose.pose.position
            place = camera.apply(np.array([position.x, position.y, position.z]))[:2]
            thing = min(arena.things, key=lambda each: math.dist((each.x_m, each.y_m), place))
            truth = np.array([thing.x_m, thing.y_m, camera.translation[2]])
            aside, _, ahead = camera.inverse().apply(truth)
            error_m = math.dist(truth[:2], place)
            if error_m < APART_M and NEAR_M < ahead < FAR_M and abs(aside) < ASIDE * ahead:
                errors.append(error_m)
                named.append(found.results[0].hypothesis.class_id == thing.label)
    return errors, named


@pytest.mark.soak
def test_estimated_positions_match_simulated_ground_truth(
    processes: ProcessGroup, repository: Path
) -> None:
    """The median error at 3 m is below 5 cm with depth and 15 cm with the ground plane."""
    defaults: Mapping[str, Any] = {each.name: each.default for each in SIMULATION_PARAMETERS}
    arena = arena_from({**defaults, **WORLD})
    start_world(processes, WORLD)
    for places in LIMITS_M:
        detect(processes, repository / 'models' / 'object_detector.onnx', places)
    with NodeProbe('/robot_1') as probe:
        transforms = TransformBuffer(window_s=60.0)
        feed_transforms(
            transforms,
            lambda kind, topic, callback, qos: probe.node.create_subscription(
                kind, topic, callback, qos, raw=True
            ),
            Problems(),
            lambda frames: None,
        )
        found = {places: probe.collect(Detection3DArray, f'by_{places}') for places in LIMITS_M}
        wheels = probe.publisher(Twist, 'cmd_vel')
        time = WorldTime(probe)
        probe.wait_for(lambda: all(found.values()))
        probe.wait_for_subscriber(wheels)
        command = Twist()
        command.angular.z = TURN_RADPS
        end_s = time.now_s + TURN_RAD / abs(TURN_RADPS)
        probe.wait_for(lambda: wheels.publish(command) or time.now_s > end_s)
        seen = {places: list(messages) for places, messages in found.items()}
        # Transforms may arrive later than the detections with the same stamp.
        probe.wait_for(lambda: all(is_placed(each[-1], transforms) for each in seen.values()))
        for places, limit_m in LIMITS_M.items():
            errors, named = errors_of(seen[places], arena, transforms)
            assert len(errors) > 20, f'{places}: {len(errors)} places'
            assert np.median(errors) < limit_m, f'{places}: {np.round(sorted(errors), 2)}'
            assert np.mean(named) > 0.8
