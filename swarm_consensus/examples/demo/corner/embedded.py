"""
One drive in MuJoCo, in one process and on virtual time.

The detector, the evidence on the zone, the robots' runtimes and the gate's limit are the production
code. The poses are exact.
"""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.core.base.geometry.uncertainty import MOVING_DEVIATIONS
from swarm_consensus.core.decide.answers.present_answers import AnswersRepeated
from swarm_consensus.core.decide.beliefs.zone_beliefs import zone_belief
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.examples.demo.corner.scene import (
    CAMERA_HZ,
    DRIVE_S_MAX,
    DRIVER,
    LABEL,
    PICTURE,
    SUBJECT,
    CornerRun,
    CornerSample,
    CornerScene,
    DriverAnswer,
    arena_of,
    has_arrived,
    steer,
    swarm_text,
)
from swarm_consensus.examples.demo.search.eyes import camera_of, camera_pose, load_detector
from swarm_consensus.features.stop.rule_checks import gate_parameters
from swarm_consensus.features.stop.settings import VelocityGateSettings
from swarm_consensus.inference.detection.detector import Detector
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.spec import Color
from swarm_consensus.inference.zones.camera import ZoneCamera
from swarm_consensus.inference.zones.image import PosedImage
from swarm_consensus.inference.zones.sight import Walls
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, RAYS, Physics
from swarm_consensus.simulation.fleet.gate import RuleGate
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.nav2.model import REST
from swarm_consensus.simulation.robot_settings import settings_of

STEPS_PER_S = 20
# The swarm boots for the first time, and the cameras run for the second, before the robot starts.
BOOT_S = 4.0
WARM_UP_S = 1.5
# The deviation of each pixel's noise, of 255.
NOISE = 8.0


class _ZoneEyes:
    """The camera and the lidar of one robot, as inference_node uses them."""

    def __init__(self, robot: str, file: Swarm, physics: Physics, seed: int) -> None:
        self._robot = robot
        self._physics = physics
        self._camera = camera_of(physics)
        self._zone = tuple(np.ravel(file.subjects[SUBJECT]['zone']).tolist())
        self._evidence = ZoneCamera({SUBJECT: self._zone}, {SUBJECT: [LABEL]})
        self._random = np.random.default_rng([seed, *robot.encode()])
        cells, cell_m = physics.arena.grid()
        self._walls = Walls(cells > 0, cell_m, (0.0, 0.0, 0.0))

    def look(self, detector: Detector, swarm: InProcessSwarm) -> None:
        """Take an image, and give its evidence to the robot's runtime."""
        image = self._physics.look(self._robot)
        noisy = np.clip(image + self._random.normal(0.0, NOISE, image.shape), 0.0, 255.0)
        detector.preprocessor.write(pixels_of(noisy.astype(np.uint8), Color.RGB))
        boxes = detector.all_boxes(detector.run())
        x_m, y_m, yaw = self._physics.pose(self._robot)
        ranges_m = self._physics.scan(self._robot)
        bearings = yaw + np.arange(RAYS) * (math.tau / RAYS)
        hits = np.column_stack(
            [x_m + ranges_m * np.cos(bearings), y_m + ranges_m * np.sin(bearings)]
        )
        posed = PosedImage(
            stamp_ns=swarm.world.now_ns,
            corners=boxes.corners,
            scores=boxes.scores.astype(np.float64),
            labels=[detector.spec.labels[number] for number in boxes.classes.tolist()],
            camera=self._camera,
            to_map=camera_pose(x_m, y_m, yaw),
            region=detector.preprocessor.placement.box,
            deviations=MOVING_DEVIATIONS,
            walls=self._walls,
            hits=hits[ranges_m < LIDAR_RANGE_M],
        )
        cells = self._evidence.update(posed)[SUBJECT]
        swarm.put(self._robot, zone_belief(SUBJECT, self._zone, cells, age_ns=0))


def drive(scene: CornerScene, seed: int) -> CornerRun:
    """Run one scene; the seed determines the result."""
    arena = arena_of(scene, seed)
    file = parse_swarm(swarm_text(scene, arena), 'swarm.yaml')
    swarm = InProcessSwarm(settings_of(file), seed)
    settings = VelocityGateSettings.from_values(gate_parameters(file, file.robot(DRIVER)))
    gate = RuleGate(settings, lambda item: swarm.put(DRIVER, item))
    answer = DriverAnswer()

    def on_output(now_ns: int, robot: str, output: Output) -> None:
        if robot == DRIVER and isinstance(output, AnswersRepeated):
            gate.rules.answers.on_repeat(output, now_ns)
            answer.answers.on_repeat(output, now_ns)

    swarm.listen(on_output)
    swarm.run(BOOT_S)
    detector = load_detector()
    samples = []
    # Without the rule, the cameras change nothing.
    seeing = () if scene is CornerScene.NO_RULE else arena.starts
    with Physics(arena, PICTURE) as physics:
        eyes = [_ZoneEyes(robot, file, physics, seed) for robot in seeing]
        for step in range(round((WARM_UP_S + DRIVE_S_MAX) * STEPS_PER_S)):
            if not step % (STEPS_PER_S // CAMERA_HZ):
                for each in eyes:
                    each.look(detector, swarm)
            time_s = step / STEPS_PER_S - WARM_UP_S
            pose = physics.pose(DRIVER)
            command = steer(pose) if time_s >= 0.0 else REST
            physics.drive(DRIVER, *gate.limit(command, pose, swarm.world.now_ns))
            physics.run(1 / STEPS_PER_S)
            swarm.run(1 / STEPS_PER_S)
            position = physics.pose(DRIVER)[:2]
            if time_s >= 0.0:
                speed_mps = math.dist(position, pose[:2]) * STEPS_PER_S
                samples.append(
                    CornerSample(time_s, position, speed_mps, answer.at(swarm.world.now_ns))
                )
            if has_arrived(scene, position):
                break
    return CornerRun(scene, arena, tuple(samples))
