"""
The MuJoCo model (MJCF) of an arena: walls, objects, and robots with two wheels and two casters.

Casters slide without friction: they use condim 1 and a higher priority than the floor, whose
friction would apply otherwise. Shadows and reflections are off, which makes rendering ten times
faster.
"""

from __future__ import annotations

import math

from swarm_consensus.simulation.embedded.arena import AREA, HEIGHT_M, LABELS, WIDTH_M, Arena, Thing

# The radius of a wheel, and the distance between the two.
WHEEL_M = 0.05
TRACK_M = 0.3
# The radii of the mast and of the body.
MAST_M = 0.11
BODY_M = 0.16
CAMERA_HEIGHT_M = 0.34
LIDAR_HEIGHT_M = 0.22
# Forward offset of the camera from the robot's centre, and its downward slope per metre.
CAMERA_AHEAD_M = MAST_M + 0.02
CAMERA_DOWN = 0.12
# Vertical field of view of the cameras, in degrees.
CAMERA_FOV_DEG = 55.0
# Height and vertical field of view of the overhead camera.
TOP_HEIGHT_M = 11.0
TOP_FOV_DEG = 42.0
STEP_S = 0.005
WALL_HEIGHT_M = 0.8
FLOOR_RGB = (0.36, 0.38, 0.4)
WALL_RGB = (0.75, 0.73, 0.68)
WHEEL_RGB = (0.1, 0.1, 0.1)
# The radius of a caster, and its distance from the robot's centre.
CASTER_M = 0.03
CASTER_AHEAD_M = 0.12
# The cylinders of a robot: radius, height and centre height in m, mass in kg, colour.
BODY = (
    (BODY_M - 0.02, 0.07, 0.1, 2.0, (0.15, 0.3, 0.6)),
    (MAST_M, 0.24, 0.24, 0.3, (0.9, 0.6, 0.1)),
)
# Shape, radius (or half the width) and height of each kind of object, in m.
SHAPES = {
    'crate': ('box', 0.19, 0.44),
    'barrel': ('cylinder', 0.19, 0.52),
    'ball': ('sphere', 0.23, 0.46),
    'cone': ('cone', 0.22, 0.56),
}
assert set(SHAPES) == set(LABELS)


def mjcf(arena: Arena, picture_width: int, picture_height: int) -> str:
    """Return the MJCF of an arena, for images up to the given size in pixels."""
    things = '\n'.join(_thing(number, thing) for number, thing in enumerate(arena.things))
    walls = '\n'.join(
        f'<geom type="box" group="1" {_rgba(WALL_RGB)} '
        f'pos="{(w.left_m + w.right_m) / 2:.4f} {(w.bottom_m + w.top_m) / 2:.4f} '
        f'{WALL_HEIGHT_M / 2}" size="{(w.right_m - w.left_m) / 2:.4f} '
        f'{(w.top_m - w.bottom_m) / 2:.4f} {WALL_HEIGHT_M / 2}"/>'
        for w in arena.walls
    )
    robots = '\n'.join(_robot(name, *start) for name, start in arena.starts.items())
    actuators = '\n'.join(
        f'<velocity name="{name}/{side}" joint="{name}/{side}" kv="0.4" forcerange="-2 2"/>'
        for name in arena.starts
        for side in ('left', 'right')
    )
    floor = 'size="20 20 0.1"'
    statistic = ''
    if arena.area != AREA:
        x_m, y_m = arena.area.centre
        side_m = arena.area.side_m
        floor = f'size="{side_m} {side_m} 0.1" pos="{x_m} {y_m} 0"'
        # The cameras' clipping planes are multiples of the extent, which would grow with the map.
        statistic = f'<statistic extent="{WIDTH_M}"/>'
    return f"""
<mujoco>{statistic}
  <compiler angle="radian"/>
  <option timestep="{STEP_S}" integrator="implicitfast"/>
  <visual>
    <global offwidth="{picture_width}" offheight="{picture_height}"/>
    <headlight ambient="0.35 0.35 0.35" diffuse="0.35 0.35 0.35" specular="0 0 0"/>
    <map znear="0.005" zfar="5"/>
  </visual>
  <asset><mesh name="cone" vertex="{_cone()}"/></asset>
  <worldbody>
    <light directional="true" pos="0 0 5" dir="0.4 0.3 -1" diffuse="0.5 0.5 0.5"
      castshadow="false"/>
    <geom name="floor" type="plane" {floor} {_rgba(FLOOR_RGB)}/>
    <camera name="top" pos="{WIDTH_M / 2} {HEIGHT_M / 2} {TOP_HEIGHT_M}" xyaxes="1 0 0 0 1 0"
      fovy="{TOP_FOV_DEG}"/>
    {walls}
    {things}
    {robots}
  </worldbody>
  <actuator>
    {actuators}
  </actuator>
</mujoco>
"""


def _rgba(rgb: tuple[float, float, float]) -> str:
    return 'rgba="{:.3f} {:.3f} {:.3f} 1"'.format(*rgb)


def _cone() -> str:
    """Return the vertices of a cone, for which MuJoCo has no primitive."""
    _, radius_m, height_m = SHAPES['cone']
    angles = (number * math.tau / 16 for number in range(16))
    rim = (f'{radius_m * math.cos(a):.4f} {radius_m * math.sin(a):.4f} 0' for a in angles)
    return f'{" ".join(rim)} 0 0 {height_m}'


def _thing(number: int, thing: Thing) -> str:
    kind, radius_m, height_m = SHAPES[thing.label]
    z_m = 0.0 if kind == 'cone' else height_m / 2
    shape = {
        'box': f'type="box" size="{radius_m} {radius_m} {z_m}"',
        'cylinder': f'type="cylinder" size="{radius_m} {z_m}"',
        'sphere': f'type="sphere" size="{radius_m}"',
        'cone': 'type="mesh" mesh="cone"',
    }[kind]
    place = f'pos="{thing.x_m:.4f} {thing.y_m:.4f} {z_m}" euler="0 0 {thing.yaw:.4f}"'
    geometry = f'<geom name="thing/{number}" {shape} group="2" {_rgba(thing.color)}'
    if thing.moves:
        return f'<body name="thing/{number}" mocap="true" {place}>{geometry}/></body>'
    return f'{geometry} {place}/>'


def _robot(name: str, x_m: float, y_m: float, yaw: float) -> str:
    wheels = '\n'.join(
        f'<body pos="0 {sign * TRACK_M / 2} {WHEEL_M}">'
        f'<joint name="{name}/{side}" type="hinge" axis="0 1 0" damping="0.01"/>'
        f'<geom type="cylinder" size="{WHEEL_M} 0.015" euler="{math.pi / 2:.6f} 0 0" '
        f'mass="0.2" friction="1.2 0.01 0.001" {_rgba(WHEEL_RGB)}/></body>'
        for side, sign in (('left', 1), ('right', -1))
    )
    casters = '\n'.join(
        f'<geom type="sphere" size="{CASTER_M}" pos="{sign * CASTER_AHEAD_M} 0 {CASTER_M}" '
        f'mass="0.05" condim="1" priority="1" {_rgba(WHEEL_RGB)}/>'
        for sign in (1, -1)
    )
    body = '\n'.join(
        f'<geom type="cylinder" size="{radius_m} {height_m / 2}" pos="0 0 {z_m}" mass="{kg}" '
        f'{_rgba(rgb)}/>'
        for radius_m, height_m, z_m, kg, rgb in BODY
    )
    return f"""
<body name="{name}" pos="{x_m:.4f} {y_m:.4f} 0" euler="0 0 {yaw:.4f}">
  <freejoint name="{name}"/>
  {body}
  <camera name="{name}" pos="{CAMERA_AHEAD_M} 0 {CAMERA_HEIGHT_M}"
    xyaxes="0 -1 0 {CAMERA_DOWN} 0 1" fovy="{CAMERA_FOV_DEG}"/>
  {wheels}
  {casters}
</body>"""
