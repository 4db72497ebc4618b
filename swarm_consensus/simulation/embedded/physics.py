"""
Simulation of wheels, lidars and cameras with MuJoCo, installed by the `sim` extra.

Single-threaded; images are rendered headless (EGL, or OSMesa if MUJOCO_GL selects it).
"""

from __future__ import annotations

import functools
import math
import os
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import quaternion_yaw
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.model import (
    CAMERA_FOV_DEG,
    LIDAR_HEIGHT_M,
    STEP_S,
    TRACK_M,
    WHEEL_M,
    mjcf,
)

RAYS = 360
LIDAR_RANGE_M = 5.0
DEPTH_RANGE_M = 10.0
SPEED_MPS_MAX = 0.6
TURN_RADPS_MAX = 2.5


def _load(*, render: bool = True) -> Any:
    """Import MuJoCo, which selects its rendering backend only at import time."""
    os.environ.setdefault('MUJOCO_GL', 'egl' if render else 'disable')
    import mujoco

    return mujoco


@functools.cache
def missing(*, render: bool = True) -> str:
    """
    Return why the simulation cannot run here, or '' if it can.

    :param render: whether to also check the rendering requirements.
    """
    try:
        mujoco = _load(render=render)
    except ImportError as error:
        return f'{error.name or error} is missing: {install_command("mujoco")}'
    except (AttributeError, RuntimeError) as error:
        return _no_graphics(error)
    if not render:
        return ''
    try:
        mujoco.GLContext(8, 8).free()
    except (ImportError, AttributeError, RuntimeError) as error:
        return _no_graphics(error)
    return ''


def _no_graphics(error: Exception) -> str:
    """Return advice for missing or broken headless rendering libraries."""
    way = os.environ['MUJOCO_GL']
    return (
        f'MuJoCo cannot render with MUJOCO_GL={way} here ({error}): install libegl1 and '
        'libgl1-mesa-dri (Debian, Ubuntu) for egl, or libosmesa6 and set MUJOCO_GL=osmesa'
    )


class Physics:
    """
    The physics of all robots; a context manager that must be exited before the program ends.

    :param picture: width and height of the camera images in pixels.
    :param top: width and height of the overhead image.
    :param model: MJCF to load instead of the arena's standard model.
    :raises ImportError: MuJoCo is not installed; call `missing` first to check this and rendering.
    """

    def __init__(
        self,
        arena: Arena,
        picture: tuple[int, int] = (64, 48),
        top: tuple[int, int] = (800, 640),
        model: str = '',
    ) -> None:
        mujoco = _load()
        self._mujoco = mujoco
        self.arena = arena
        self.picture_size = picture
        self._top_size = top
        text = model or mjcf(arena, max(picture[0], top[0]), max(picture[1], top[1]))
        self.model = mujoco.MjModel.from_xml_string(text)
        self.data = mujoco.MjData(self.model)
        self._steps = 0
        self._unpowered: set[str] = set()
        self._bodies = {name: int(self.model.body(name).id) for name in arena.starts}
        self._joints = {name: int(self.model.joint(name).qposadr[0]) for name in arena.starts}
        self._axles = {
            name: (
                int(self.model.joint(f'{name}/left').qposadr[0]),
                int(self.model.joint(f'{name}/right').qposadr[0]),
            )
            for name in arena.starts
        }
        self._motors = {
            name: (
                int(self.model.actuator(f'{name}/left').id),
                int(self.model.actuator(f'{name}/right').id),
            )
            for name in arena.starts
        }
        angles = np.arange(RAYS) * (math.tau / RAYS)
        self._rays = np.stack([np.cos(angles), np.sin(angles), np.zeros(RAYS)], axis=1)
        self._renderers: dict[tuple[int, int], Any] = {}
        mujoco.mj_forward(self.model, self.data)

    def __enter__(self) -> Physics:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def time_s(self) -> float:
        """Return the elapsed simulation time."""
        return self._steps * STEP_S

    def run(self, seconds: float) -> None:
        """Advance the simulation in whole steps of STEP_S."""
        steps = round(seconds / STEP_S)
        self._steps += steps
        self._mujoco.mj_step(self.model, self.data, steps)

    def drive(self, robot: str, speed_mps: float, turn_radps: float) -> None:
        """Set a robot's forward and counter-clockwise velocity, clamped to its limits."""
        if robot in self._unpowered:
            speed_mps = 0.0
            turn_radps = 0.0
        speed = max(-SPEED_MPS_MAX, min(SPEED_MPS_MAX, speed_mps))
        turn = max(-TURN_RADPS_MAX, min(TURN_RADPS_MAX, turn_radps))
        left, right = self._motors[robot]
        self.data.ctrl[left] = (speed - turn * TRACK_M / 2) / WHEEL_M
        self.data.ctrl[right] = (speed + turn * TRACK_M / 2) / WHEEL_M

    def power(self, robot: str, on: bool) -> None:
        """Switch a robot's motors on or off; without power it stops and ignores commands."""
        if on:
            self._unpowered.discard(robot)
        else:
            self._unpowered.add(robot)
            self.drive(robot, 0.0, 0.0)

    def has_pose(self, robot: str, now_s: float) -> bool:
        """Return True, as `is_current` does."""
        return True

    def is_current(self, robot: str, now_s: float) -> bool:
        """Return True: `pose` and `scan` are computed on demand, and never stale."""
        return True

    def pose(self, robot: str) -> tuple[float, float, float]:
        """Return x, y in m and yaw in rad of a robot."""
        x, y, _, w, i, j, k = self.data.qpos[self._joints[robot] : self._joints[robot] + 7]
        return float(x), float(y), quaternion_yaw(i, j, k, w)

    def wheels(self, robot: str) -> tuple[float, float]:
        """Return the rotation of a robot's left and right wheels, in rad."""
        left, right = self._axles[robot]
        return float(self.data.qpos[left]), float(self.data.qpos[right])

    def place(self, robot: str, x_m: float, y_m: float, yaw: float) -> None:
        """Teleport a robot to a pose, at rest."""
        at = self._joints[robot]
        half = yaw / 2.0
        self.data.qpos[at : at + 7] = (x_m, y_m, 0.0, math.cos(half), 0.0, 0.0, math.sin(half))
        self.data.qvel[:] = 0.0
        self._mujoco.mj_forward(self.model, self.data)

    def thing(self, number: int) -> tuple[float, float]:
        """Return the current position of an object."""
        thing = self.arena.things[number]
        if not thing.moves:
            return thing.x_m, thing.y_m
        x_m, y_m, _ = self.data.mocap_pos[self.model.body(f'thing/{number}').mocapid[0]]
        return float(x_m), float(y_m)

    def move(self, number: int, x_m: float, y_m: float) -> None:
        """Move a movable object; robots in its way are pushed."""
        self.data.mocap_pos[self.model.body(f'thing/{number}').mocapid[0], :2] = x_m, y_m

    def paint(self, thing: int, color: tuple[float, float, float]) -> None:
        """Set the color of an object, with components in 0..1."""
        self.model.geom(f'thing/{thing}').rgba[:3] = color

    def scan(self, robot: str) -> NDArray[np.float64]:
        """
        Return the ranges of a robot's lidar in m, counter-clockwise from straight ahead.

        The shape is (RAYS,); rays without a hit are LIDAR_RANGE_M.
        """
        x_m, y_m, yaw = self.pose(robot)
        cos = math.cos(yaw)
        sin = math.sin(yaw)
        turned = self._rays @ np.asarray([[cos, sin, 0.0], [-sin, cos, 0.0], [0.0, 0.0, 1.0]])
        ranges = np.empty(RAYS)
        self._mujoco.mj_multiRay(
            self.model,
            self.data,
            np.asarray([x_m, y_m, LIDAR_HEIGHT_M]),
            turned.reshape(-1),
            None,
            True,
            self._bodies[robot],
            np.empty(RAYS, np.int32),
            ranges,
            None,
            RAYS,
            LIDAR_RANGE_M,
        )
        return np.where(ranges < 0.0, LIDAR_RANGE_M, np.minimum(ranges, LIDAR_RANGE_M))

    def look(self, robot: str) -> NDArray[np.uint8]:
        """Return the RGB image of a robot's camera, shape (height, width, 3)."""
        return self._render(robot, self.picture_size)

    def depth(self, robot: str) -> NDArray[np.float32]:
        """
        Return the depth image of a robot's camera, in m.

        The shape is (height, width). Depth is measured along the camera axis, and is inf beyond
        DEPTH_RANGE_M.
        """
        renderer = self._renderer(self.picture_size)
        renderer.enable_depth_rendering()
        try:
            renderer.update_scene(self.data, robot)
            ahead: NDArray[np.float32] = renderer.render()
        finally:
            renderer.disable_depth_rendering()
        return np.where(ahead <= DEPTH_RANGE_M, ahead, np.float32(np.inf))

    def shown(self, robot: str) -> NDArray[np.int64]:
        """
        Return the index of the object shown by each pixel of a robot's camera.

        The shape is (height, width); pixels without an object are -1.
        """
        renderer = self._renderer(self.picture_size)
        renderer.enable_segmentation_rendering()
        try:
            renderer.update_scene(self.data, robot)
            geometries = renderer.render()[..., 0]
        finally:
            renderer.disable_segmentation_rendering()
        # The extra last element is for the background, whose index is -1.
        numbers = np.full(self.model.ngeom + 1, -1)
        for number in range(len(self.arena.things)):
            numbers[self.model.geom(f'thing/{number}').id] = number
        return np.asarray(numbers[geometries])

    def look_down(self) -> NDArray[np.uint8]:
        """Return an overhead RGB image of the arena."""
        return self._render('top', self._top_size)

    @property
    def focal_px(self) -> float:
        """Return the focal length of the cameras in pixels."""
        return self.picture_size[1] / 2.0 / math.tan(math.radians(CAMERA_FOV_DEG) / 2.0)

    def _render(self, camera: str, size: tuple[int, int]) -> NDArray[np.uint8]:
        renderer = self._renderer(size)
        renderer.update_scene(self.data, camera)
        picture: NDArray[np.uint8] = renderer.render().copy()
        return picture

    def _renderer(self, size: tuple[int, int]) -> Any:
        renderer = self._renderers.get(size)
        if renderer is None:
            renderer = self._mujoco.Renderer(self.model, size[1], size[0])
            renderer.scene.flags[self._mujoco.mjtRndFlag.mjRND_REFLECTION] = 0
            self._renderers[size] = renderer
        return renderer

    def close(self) -> None:
        """Release the graphics resources."""
        while self._renderers:
            self._renderers.popitem()[1].close()
