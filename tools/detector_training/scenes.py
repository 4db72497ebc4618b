"""
Domain randomization (Tobin et al., 2017): only the shape of an object predicts its label.

Sizes, wall heights and textures change with each arena. Colours, background, lighting, camera
height and field of view change with each image.
"""

from __future__ import annotations

import math
from random import Random
from xml.etree import ElementTree
from xml.etree.ElementTree import Element, SubElement

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.model import mjcf
from swarm_consensus.simulation.embedded.physics import Physics

TEXTURES, TEXTURE_PX = 6, 64
WALLS, OBJECTS = 1, 2  # geometry groups of the arena's model


def random_scene(arena: Arena, size: tuple[int, int], random: Random) -> Physics:
    """Return the arena with random proportions and textures."""
    root = ElementTree.fromstring(mjcf(arena, *size))
    (visual,), (assets,), (world,) = map(root.findall, ('visual', 'asset', 'worldbody'))
    quality = {'numstacks': '10', 'numquads': '1', 'shadowsize': '1024'}
    SubElement(visual, 'quality', quality, offsamples=random.choice('0004'))
    side = str(TEXTURE_PX)
    for name in map(str, range(TEXTURES)):
        SubElement(assets, 'texture', name=name, type='cube', builtin='flat', width=side)
        SubElement(assets, 'material', name=name, texture=name)
    SubElement(assets, 'texture', name='floor', type='2d', builtin='flat', width=side, height=side)
    repeat = _numbers(*[random.uniform(5.0, 60.0)] * 2)
    SubElement(assets, 'material', name='floor', texture='floor', texrepeat=repeat)
    SubElement(world, 'light', directional='true', castshadow='false')
    SubElement(root, 'statistic', center='5 4 0', extent='7')  # the area that gets shadows
    width = random.uniform(0.6, 1.1)
    assets.findall('mesh')[0].set('scale', _numbers(width, width, width * random.uniform(0.8, 1.2)))
    wall_scale = random.choice((random.uniform(0.5, 0.8), 1.0, random.uniform(1.0, 3.0)))
    for wall in world.findall(f'geom[@group="{WALLS}"]'):
        _scale(wall, 1.0, wall_scale)
    for thing in world.findall(f'geom[@group="{OBJECTS}"][@size]'):
        width = random.uniform(0.55, 1.15)
        _scale(thing, width, width * random.uniform(0.8, 1.15))
    _flatten(world.findall('body')[-1])
    physics = Physics(arena, size, size, ElementTree.tostring(root, encoding='unicode'))
    faces = physics.model.tex_data.reshape(-1, TEXTURE_PX, TEXTURE_PX, 3)
    for first in range(0, len(faces), 6):
        faces[first : first + 6] = _pattern((TEXTURE_PX, TEXTURE_PX), random)
    return physics


def random_image(physics: Physics, robot: str, random: Random) -> NDArray[np.uint8]:
    """Randomize colours, lights and the robot's camera, and return the camera's image."""
    _paint(physics, random)
    _light(physics, random)
    camera = physics.model.camera(robot)
    camera.pos[2] = random.choice((random.uniform(0.08, 0.4), random.uniform(0.1, 0.8)))
    camera.fovy = random.uniform(42.0, 72.0)
    # Rotates MuJoCo's camera axes (looking along -z) to look along x, pitched down.
    half = (math.pi / 2 - random.uniform(-0.05, 0.1 + 0.3 * camera.pos[2])) / 2
    cos, sin = math.cos(half) / math.sqrt(2), math.sin(half) / math.sqrt(2)
    camera.quat = cos, sin, -sin, -cos
    physics.place(robot, *physics.pose(robot))
    image = physics.look(robot)
    # MuJoCo leaves the background black, and lit surfaces are never pure black.
    sky = ~image.any(axis=2)
    backdrop = _pattern(physics.picture_size, random)[sky] if random.random() < 0.3 else 255.0
    image[sky] = backdrop * _color(random) * (random.random() > 0.15)
    return image


def _numbers(*numbers: float) -> str:
    return ' '.join(f'{number:.4f}' for number in numbers)


def _scale(geometry: Element, across: float, up: float) -> None:
    """Resize a box, cylinder or sphere that stands on the floor."""
    *widths, height = map(float, geometry.attrib['size'].split())
    x, y, _ = map(float, geometry.attrib['pos'].split())
    geometry.set('size', _numbers(*(across * width for width in widths), up * height))
    geometry.set('pos', _numbers(x, y, up * height))


def _flatten(robot: Element) -> None:
    """Give a robot the low body of models/swarm_robot, which must not be detected either."""
    body, mast = robot.findall('geom')[:2]
    body.attrib.update(type='box', size='0.16 0.13 0.04', pos='0 0 0.06')
    mast.attrib.update(size='0.05 0.04', pos='0 0 0.14')


def _color(random: Random, saturation: float | None = None) -> NDArray[np.float64]:
    share = random.random() ** 2 if saturation is None else saturation
    gray, *rgb = (random.uniform(0.08, 1.0) for _ in range(4))
    return np.asarray([share * channel + (1.0 - share) * gray for channel in rgb])


def _pattern(size: tuple[int, int], random: Random) -> NDArray[np.uint8]:
    """Return random tiles, stripes or blotches."""
    noise = np.random.default_rng(random.getrandbits(63))
    cells = random.choice((1, 2, 4, 8, 32)), random.choice((2, 4, 8, 32))
    tiles = 0.8 * noise.random((*cells, 1)) + 0.2 * noise.random((*cells, 3))
    image = Image.fromarray((255 * (1.0 - random.uniform(0.1, 0.7) * tiles)).astype(np.uint8))
    resampling = random.choice((Image.Resampling.NEAREST, Image.Resampling.BICUBIC))
    return np.asarray(image.resize(size, resampling))


def _paint(physics: Physics, random: Random) -> None:
    def material(probability: float) -> int:
        return random.randrange(TEXTURES) if random.random() < probability else -1

    wall = _color(random), material(0.3)
    equal_walls = random.random() < 0.8
    for geometry in map(physics.model.geom, range(physics.model.ngeom)):
        if geometry.name == 'floor':
            look = _color(random), TEXTURES if random.random() < 0.4 else -1
        elif geometry.group == WALLS:
            look = wall if equal_walls else (_color(random), material(0.3))
        elif geometry.group == OBJECTS:
            # Some objects have nearly the colour of the walls.
            own = 0.25 if random.random() < 0.2 else 1.0
            look = own * _color(random, 1.0) + (1.0 - own) * wall[0], material(0.15)
        elif geometry.rbound > 0.06:  # a robot's body; wheels stay dark
            look = _color(random, random.random() ** 0.3), -1
        else:
            continue
        geometry.rgba[:3], geometry.matid = look


def _light(physics: Physics, random: Random) -> None:
    model = physics.model
    model.vis.headlight.ambient = random.uniform(0.1, 0.55)
    model.vis.headlight.diffuse = max(0.0, random.uniform(-0.3, 0.4))
    for number, strength in enumerate((random.uniform(0.3, 0.8), random.uniform(-0.3, 0.3))):
        direction = np.asarray([random.gauss(0.0, 0.7), random.gauss(0.0, 0.7), -1.0])
        model.light_dir[number] = direction / np.linalg.norm(direction)
        model.light_pos[number] = model.stat.center - 12.0 * model.light_dir[number]
        model.light_diffuse[number] = max(0.0, strength)
        model.light_specular[number] = max(0.0, random.uniform(-0.4, 0.4))
    model.light_castshadow[0] = random.random() < 0.6
