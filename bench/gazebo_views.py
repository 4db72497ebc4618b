"""
Renders test images with Gazebo; its segmentation camera gives the true boxes.

This runs as a process of its own, because Gazebo's bindings need their own environment.
"""

from __future__ import annotations

import copy
from dataclasses import astuple
import math
import os
from pathlib import Path
import queue
from random import Random
import subprocess
import sys
import tempfile
from typing import Any
from xml.etree.ElementTree import Element, SubElement

import numpy as np

from detector_training.views import FROM_M, TO_M, Views
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.supervisor import Supervisor
from swarm_consensus.simulation.embedded.arena import Arena, Thing, draw
from swarm_consensus.simulation.embedded.model import SHAPES
from swarm_consensus.simulation.gazebo import arena_sdf, floor_plan, installation, robot_model, sdf
from swarm_consensus.simulation.gazebo.bindings import Bindings

ROOT = Path(__file__).resolve().parents[1]
WORLDS = ('search.sdf', 'arena', 'lawn', 'dusk', 'hall')
# Floor, walls, background and sunlight of the recoloured arenas, which also have shadows.
COLORS = {
    'lawn': ('0.1 0.35 0.08 1', '0.5 0.16 0.1 1', '0.3 0.6 1 1', '1 1 0.9 1'),
    'dusk': ('0.6 0.5 0.3 1', '0.15 0.25 0.45 1', '0.5 0.2 0.25 1', '0.8 0.55 0.4 1'),
    'hall': ('0.3 0.17 0.08 1', '0.85 0.9 0.9 1', '0.15 0.15 0.18 1', '0.9 0.9 1 1'),
}
ROBOTS = ('one', 'two')
TIMEOUT_S, ATTEMPTS = 120, 100


def render(name: str, count: int) -> Views:
    """Return views from random poses in one of WORLDS."""
    network = {'GZ_PARTITION': f'views_{os.getpid()}', 'GZ_IP': '127.0.0.1'}
    environment = os.environ | network | installation.find().bindings_environment
    with tempfile.TemporaryDirectory() as directory:
        command = [sys.executable, '-m', 'bench.gazebo_views', name, str(count), directory]
        subprocess.run(command, env=environment, cwd=ROOT, check=True)
        with np.load(Path(directory) / 'views.npz') as arrays:
            return Views(*arrays.values())


def _scene(name: str) -> tuple[Element, Element, Arena]:
    """Return world, robot and floor plan."""
    if name.endswith('.sdf'):
        root = sdf.read(ROOT / 'worlds' / name)
        robot = sdf.read(ROOT / 'models' / 'swarm_robot' / 'model.sdf')
        return root, robot, floor_plan.arena_of(root[0], ROBOTS, ())
    arena = draw(97_000_000 + WORLDS.index(name), ROBOTS, 8)
    root, robot = arena_sdf.world(arena, 100.0), arena_sdf.robot(4 / 3)
    robot_model.configure(robot, {'image_width': 320, 'image_height': 240})
    if name in COLORS:
        floor, wall, background, sun = COLORS[name]
        for model in root[0].findall('model')[: 1 + len(arena.walls)]:
            for color in model.iterfind('.//material/*'):
                color.text = wall if 'wall' in model.attrib['name'] else floor
        sdf.put(root[0], 'scene/background', background)
        sdf.put(root[0], 'light/diffuse', sun)
        sdf.put(root[0], 'light/direction', '-0.6 0.5 -0.8')
        sdf.put(root[0], 'light/cast_shadows', 'true')
        sdf.put(root[0], 'scene/shadows', 'true')
    return root, robot, floor_plan.arena_of(root[0], ROBOTS, list(arena.starts.values()))


def _label_objects(world: Element) -> list[Thing]:
    labels = {shape: label for label, (shape, *_) in SHAPES.items()}
    things = []
    for model in world.findall('model'):
        shape = model.findall('.//visual/geometry/*')[0].tag
        if shape in labels and 'wall' not in model.attrib['name']:
            x_m, y_m, _ = sdf.pose_in(world, model).translation
            things.append(Thing(labels[shape], x_m, y_m, 0.0, (0.0, 0.0, 0.0)))
            plugin = {'filename': 'gz-sim-label-system', 'name': 'gz::sim::systems::Label'}
            sdf.put(SubElement(model, 'plugin', plugin), 'label', len(things))
    return things


def _add_robots(world: Element, robot: Element, arena: Arena) -> None:
    """Add the robot's camera as a model of its own, and robots that must not be detected."""
    rig = SubElement(world, 'model', name='rig')
    sdf.put(rig, 'static', 'true')
    link = SubElement(rig, 'link', name='link')
    for kind in ('camera', 'segmentation'):
        sensor = copy.deepcopy(robot.findall('.//sensor[@type="camera"]')[0])
        sensor.attrib.update(name=kind, type=kind)
        sdf.put(sensor, 'topic', f'/{kind}/image')
        sdf.put(sensor, 'update_rate', 10)
        link.append(sensor)
    robot_model.configure(robot, {'camera_rate': 0, 'scan_rate': 0})
    for name, (x_m, y_m, yaw) in arena.starts.items():
        world.append(robot_model.instance(robot, name, f'/{name}', 9)[0])
        sdf.put(world[-1], 'pose', sdf.numbers(x_m, y_m, 0, 0, 0, yaw))


def _pose(arena: Arena, things: list[Thing], random: Random) -> tuple[float, float, float]:
    """Return a free pose within the outer walls that roughly faces an object, hidden or not."""
    left, bottom, right, top = zip(*map(astuple, arena.walls), strict=True)
    while True:
        thing = random.choice(things)
        away_m, way = random.uniform(FROM_M, TO_M), random.uniform(-math.pi, math.pi)
        x_m, y_m = thing.x_m - away_m * math.cos(way), thing.y_m - away_m * math.sin(way)
        inside = min(left) < x_m < max(right) and min(bottom) < y_m < max(top)
        apart = all(math.dist((x_m, y_m), start[:2]) > 0.5 for start in arena.starts.values())
        if inside and apart and arena.wall_distance(np.asarray([(x_m, y_m)]))[0] > 0.25:
            return x_m, y_m, way + random.uniform(-0.6, 0.6)


def _next_pair(arrivals: queue.Queue[tuple[int, Any]]) -> list[Any]:
    """Return an image and the segmentation with the same stamp, both newer than this call."""
    while not arrivals.empty():
        arrivals.get()
    pairs: dict[tuple[int, int], dict[int, Any]] = {}
    while True:
        which, image = arrivals.get(timeout=TIMEOUT_S)
        pair = pairs.setdefault((image.header.stamp.sec, image.header.stamp.nsec), {})
        pair[which] = np.frombuffer(image.data, np.uint8).reshape(image.height, image.width, 3)
        if len(pair) == 2 and len(pairs) > 1:
            return [pair[0], pair[1]]


def _photograph(world: str, arena: Arena, things: list[Thing], count: int) -> Views:
    gazebo, random = Bindings(), Random(1)
    arrivals: queue.Queue[tuple[int, Any]] = queue.Queue()
    topics = '/camera/image', '/segmentation/image/labels_map'
    for which, topic in enumerate(topics):
        gazebo.node.subscribe(
            gazebo.message('Image'), topic, lambda m, n=which: arrivals.put((n, m))
        )
    image, _ = _next_pair(arrivals)
    views = Views.empty(count, image.shape[1::-1])
    kinds = gazebo.message('Pose'), gazebo.message('Boolean')
    for number in range(count):
        x_m, y_m, yaw = _pose(arena, things, random)
        turn = {'z': math.sin(yaw / 2), 'w': math.cos(yaw / 2)}
        pose = kinds[0](name='rig', position={'x': x_m, 'y': y_m}, orientation=turn)
        # `request` holds the GIL, which blocks the thread that would receive the response. A
        # changed image therefore serves as the acknowledgement.
        before = image
        for _ in range(ATTEMPTS):
            gazebo.node.request(f'/world/{world}/set_pose', pose, *kinds, 1)
            image, labels = _next_pair(arrivals)
            if not np.array_equal(image, before):
                break
        else:
            raise TimeoutError('Gazebo does not move the camera')
        views.pictures[number] = image
        views.annotate(number, labels[..., 0].astype(np.int64) - 1, things, (x_m, y_m))
    for topic in topics:
        gazebo.node.unsubscribe(topic)
    return views


def _main(name: str, count: int, directory: Path) -> None:
    root, robot, arena = _scene(name)
    things = _label_objects(root[0])
    _add_robots(root[0], robot, arena)
    sdf.write(root, directory / 'world.sdf')
    gazebo = installation.find()
    command = gazebo.command('-s', '-r', '--headless-rendering', str(directory / 'world.sdf'))
    environment = gazebo.environment | gazebo.egl_environment()
    with Supervisor([ProcessCommand('gazebo', '', command, environment)], on_line=print) as server:
        server.start()
        views = _photograph(root[0].attrib['name'], arena, things, count)
    np.savez(directory / 'views.npz', *astuple(views))


if __name__ == '__main__':
    _main(sys.argv[1], int(sys.argv[2]), Path(sys.argv[3]))
