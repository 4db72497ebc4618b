"""The arena and its robot as SDF, with the dimensions that `embedded/model.py` gives MuJoCo."""

from __future__ import annotations

from collections.abc import Sequence
import math
from xml.etree.ElementTree import Element

from swarm_consensus.simulation.embedded import model, physics
from swarm_consensus.simulation.embedded.arena import WIDTH_M, Arena, Thing, Wall
from swarm_consensus.simulation.embedded.site_arena import SiteArena
from swarm_consensus.simulation.gazebo.sdf import numbers, parse

ACCELERATION_MPS2, TURN_ACCELERATION_RADPS2 = 2.0, 8.0
# Pose (x, y, z, roll, pitch, yaw), image size and horizontal field of view of the overview camera.
OVERVIEW_POSE = (WIDTH_M / 2, -3.6, 10.5, 0.0, 0.98, math.pi / 2)
OVERVIEW_SIZE, OVERVIEW_FOV = (640, 420), 0.94
OVERVIEW_TOPIC, OVERVIEW_RATE_HZ = '/gazebo/overview', 2.0


def world(arena: Arena, clock_rate_hz: float) -> Element:
    """Return the floor, walls and objects of an arena."""
    side_m = max(40, math.ceil(arena.area.side_m))
    plane = f'<plane><normal>0 0 1</normal><size>{side_m} {side_m}</size></plane>'
    models = [_static('floor', (*arena.area.centre, 0.0), 0.0, plane, model.FLOOR_RGB)]
    boxes = enumerate(map(_box, arena.walls))
    if isinstance(arena, SiteArena):
        # Gazebo's cost per step grows with the number of models and links.
        solids = ''.join(_solid(f'wall_{n}', box, model.WALL_RGB, at) for n, (at, box) in boxes)
        link = f'<link name="link">{solids}</link>'
        models.append(f'<model name="arena-walls"><static>true</static>{link}</model>')
    else:
        models += [_static(f'wall-{n}', at, 0.0, box, model.WALL_RGB) for n, (at, box) in boxes]
    models += [_thing(number, thing) for number, thing in enumerate(arena.things)]
    # DART is stable at twice MuJoCo's step, which halves the cost.
    step_s = model.STEP_S * (2 if clock_rate_hz <= 0.5 / model.STEP_S else 1)
    return parse(f"""
<sdf version="1.11"><world name="arena">
  <physics name="step" type="dart"><max_step_size>{step_s}</max_step_size></physics>
  <plugin filename="gz-sim-physics-system" name="gz::sim::systems::Physics"/>
  <plugin filename="gz-sim-user-commands-system" name="gz::sim::systems::UserCommands"/>
  <plugin filename="gz-sim-scene-broadcaster-system" name="gz::sim::systems::SceneBroadcaster"/>
  <plugin filename="gz-sim-sensors-system" name="gz::sim::systems::Sensors">
    <render_engine>ogre2</render_engine>
  </plugin>
  <scene>
    <ambient>0.7 0.7 0.7 1</ambient><background>0.6 0.7 0.85 1</background>
    <shadows>false</shadows><grid>false</grid>
  </scene>
  <light name="sun" type="directional">
    <cast_shadows>false</cast_shadows>
    <diffuse>0.8 0.8 0.8 1</diffuse><direction>0.4 0.3 -1</direction>
  </light>
  <light name="fill" type="directional">
    <cast_shadows>false</cast_shadows>
    <diffuse>0.2 0.2 0.2 1</diffuse><direction>-0.5 -1 -0.3</direction>
  </light>
  {''.join(models)}
</world></sdf>""")


def overview_camera() -> Element:
    """Return a model with the camera that sees the whole arena."""
    width, height = OVERVIEW_SIZE
    return parse(f"""
<model name="arena-overview"><static>true</static><pose>{numbers(*OVERVIEW_POSE)}</pose>
  <link name="link"><sensor name="camera" type="camera">
    <topic>{OVERVIEW_TOPIC}</topic><update_rate>{OVERVIEW_RATE_HZ}</update_rate>
    <camera><horizontal_fov>{OVERVIEW_FOV}</horizontal_fov>
      <image><width>{width}</width><height>{height}</height></image></camera>
  </sensor></link>
</model>""")


def robot(aspect: float) -> Element:
    """
    Return the robot; `robot_model.configure` adds image sizes and rates.

    :param aspect: image width divided by height.
    """
    fov = 2 * math.atan(aspect * math.tan(math.radians(model.CAMERA_FOV_DEG) / 2))
    pitch = math.atan(model.CAMERA_DOWN)
    camera = numbers(model.CAMERA_AHEAD_M, 0, model.CAMERA_HEIGHT_M, 0, pitch, 0)
    parts = [
        _solid(f'body_{number}', _geometry('cylinder', radius_m, height_m), rgb, (0, 0, z_m))
        for number, (radius_m, height_m, z_m, _, rgb) in enumerate(model.BODY)
    ]
    caster = _geometry('sphere', model.CASTER_M)
    for name, sign in (('front', 1), ('back', -1)):
        place = sign * model.CASTER_AHEAD_M, 0, model.CASTER_M
        parts.append(_solid(f'caster_{name}', caster, model.WHEEL_RGB, place, friction=0.0))
    limits = [
        f'<min_{name}>{-limit}</min_{name}><max_{name}>{limit}</max_{name}>'
        for name, limit in (
            ('linear_velocity', physics.SPEED_MPS_MAX),
            ('angular_velocity', physics.TURN_RADPS_MAX),
            ('linear_acceleration', ACCELERATION_MPS2),
            ('angular_acceleration', TURN_ACCELERATION_RADPS2),
        )
    ]
    return parse(f"""
<sdf version="1.11"><model name="robot">
  <link name="base_link">
    <inertial><pose>0 0 0.1 0 0 0</pose><mass>2.4</mass>
      <inertia><ixx>0.02</ixx><iyy>0.02</iyy><izz>0.023</izz></inertia></inertial>
    {''.join(parts)}
    <sensor name="camera" type="camera">
      <pose>{camera}</pose><topic>camera/image_raw</topic>
      <camera><horizontal_fov>{fov}</horizontal_fov>
        <image><format>R8G8B8</format><anti_aliasing>0</anti_aliasing></image>
        <clip><near>0.05</near><far>30</far></clip></camera>
    </sensor>
    <sensor name="depth" type="depth_camera">
      <pose>{camera}</pose><topic>camera/depth/image_raw</topic>
      <frame_id>camera_optical</frame_id>
      <camera><horizontal_fov>{fov}</horizontal_fov><image><format>R_FLOAT32</format></image>
        <clip><near>0.05</near><far>{physics.DEPTH_RANGE_M}</far></clip></camera>
    </sensor>
    <sensor name="lidar" type="gpu_lidar">
      <pose>0 0 {model.LIDAR_HEIGHT_M} 0 0 0</pose><topic>scan</topic>
      <lidar>
        <scan><horizontal><samples>{physics.RAYS}</samples><min_angle>{-math.pi}</min_angle>
          <max_angle>{math.pi - math.tau / physics.RAYS}</max_angle></horizontal></scan>
        <range><min>{model.MAST_M}</min><max>{physics.LIDAR_RANGE_M}</max></range>
      </lidar>
    </sensor>
  </link>
  {_wheel('left', 1)}{_wheel('right', -1)}
  <plugin filename="gz-sim-diff-drive-system" name="gz::sim::systems::DiffDrive">
    <left_joint>left</left_joint><right_joint>right</right_joint>
    <wheel_separation>{model.TRACK_M}</wheel_separation><wheel_radius>{model.WHEEL_M}</wheel_radius>
    {''.join(limits)}
    <topic>cmd_vel</topic><odom_topic>odom</odom_topic><tf_topic>tf</tf_topic>
    <frame_id>odom</frame_id><child_frame_id>base_link</child_frame_id>
  </plugin>
</model></sdf>""")


def _wheel(side: str, sign: int) -> str:
    # A cylinder would touch the floor with its edge, which distorts the odometry's track width.
    contact, tyre = _geometry('sphere', model.WHEEL_M), _geometry('cylinder', model.WHEEL_M, 0.03)
    return f"""
  <link name="{side}_wheel">
    <pose>{numbers(0, sign * model.TRACK_M / 2, model.WHEEL_M, -math.pi / 2, 0, 0)}</pose>
    <inertial><mass>0.2</mass>
      <inertia><ixx>0.00014</ixx><iyy>0.00014</iyy><izz>0.00025</izz></inertia></inertial>
    {_solid('tyre', tyre, model.WHEEL_RGB, collision=contact)}
  </link>
  <joint name="{side}" type="revolute">
    <parent>base_link</parent><child>{side}_wheel</child><axis><xyz>0 0 1</xyz></axis>
  </joint>"""


def _box(wall: Wall) -> tuple[Sequence[float], str]:
    size = numbers(wall.right_m - wall.left_m, wall.top_m - wall.bottom_m, model.WALL_HEIGHT_M)
    return (*wall.centre, model.WALL_HEIGHT_M / 2), f'<box><size>{size}</size></box>'


def _thing(number: int, thing: Thing) -> str:
    shape, radius_m, height_m = model.SHAPES[thing.label]
    place, geometry = (thing.x_m, thing.y_m, height_m / 2), _geometry(shape, radius_m, height_m)
    return _static(f'{thing.label}-{number}', place, thing.yaw, geometry, thing.color)


def _static(
    name: str, place: Sequence[float], yaw: float, geometry: str, rgb: Sequence[float]
) -> str:
    # Robot names have no hyphens, so these names cannot collide with them.
    return f"""
  <model name="arena-{name}"><static>true</static><pose>{numbers(*place, 0, 0, yaw)}</pose>
    <link name="link">{_solid('shape', geometry, rgb)}</link>
  </model>"""


def _geometry(shape: str, radius_m: float, height_m: float = 0.0) -> str:
    if shape == 'box':
        return f'<box><size>{numbers(2 * radius_m, 2 * radius_m, height_m)}</size></box>'
    length = '' if shape == 'sphere' else f'<length>{height_m}</length>'
    return f'<{shape}><radius>{radius_m}</radius>{length}</{shape}>'


def _solid(
    name: str,
    geometry: str,
    rgb: Sequence[float],
    place: Sequence[float] = (0, 0, 0),
    *,
    collision: str = '',
    friction: float = 1.0,
) -> str:
    pose = f'<pose>{numbers(*place, 0, 0, 0)}</pose>'
    # Gazebo's colours are linear, MuJoCo's are display values.
    color = numbers(*(channel**2.2 for channel in rgb), 1)
    return f"""
    <visual name="{name}">{pose}<geometry>{geometry}</geometry>
      <material><ambient>{color}</ambient><diffuse>{color}</diffuse></material></visual>
    <collision name="{name}_collision">{pose}<geometry>{collision or geometry}</geometry>
      <surface><friction><ode><mu>{friction}</mu><mu2>{friction}</mu2></ode></friction></surface>
    </collision>"""
