"""The check of the camera in inference_node, its topic `blind_images`, and its findings."""

from __future__ import annotations

from collections.abc import Mapping
import time
from typing import Any

from rclpy.callback_groups import CallbackGroup
from std_msgs.msg import Header

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.settings.problems import listed
from swarm_consensus.inference.camera_check import CameraCheck, CameraFault
from swarm_consensus.inference.finding_kinds import CAMERA_BLIND, CAMERA_SHARED
from swarm_consensus.inference.images.stillness import Novelty
from swarm_consensus.inference.node.camera.users import CameraUsers
from swarm_consensus.inference.node.output import Arrival
from swarm_consensus.inference.node.sensor_input import SensorInput
from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.subjects.questions import answered_subjects
from swarm_consensus.inference.subjects.shared_sensors import SHARED_SENSOR_FIX

DEPTH = 10


class CameraHealth:
    """Applies the parameter `blind_camera` to each image; call `examine` for each report."""

    def __init__(
        self,
        node: ManagedNode,
        group: CallbackGroup,
        values: Mapping[str, Any],
        sensor: SensorInput,
    ) -> None:
        self._node = node
        self._sensor = sensor
        # The images of a tracker are crops of several objects, and not those of a camera.
        self._checks = values['blind_camera'] != 'ignore' and values['subject_from'] == 'fixed'
        self._drops = values['blind_camera'] == 'drop'
        # The new stamp of a repeated image would make old evidence look younger than it is.
        self._drops_repeats = self._drops and values['task'] != 'detection'
        self._answers_presence = bool(values['detect'])
        self._check = CameraCheck(
            may_repeat=node.get_parameter('use_sim_time').value, needs_detail=self._answers_presence
        )
        subjects = answered_subjects(values)
        self._users = CameraUsers(node, group, sensor.topic_name, subjects)
        self._has_images = False
        self._publisher = None
        if values['task'] == 'detection':
            self._publisher = node.create_lifecycle_publisher(Header, 'blind_images', DEPTH)

    def checked(self, arrival: Arrival, pixels: Pixels | None) -> Arrival | None:
        """Check a message in the worker's thread; return None if the model must not use it."""
        if pixels is None or not self._checks:
            return arrival
        self._has_images = True
        is_blind = self._check.check(pixels, time.monotonic()) is not None
        is_repeat = self._check.is_repeat
        if is_blind and self._publisher is not None:
            self._publisher.publish(Header(stamp=arrival.stamp, frame_id=arrival.frame_id))
        if (is_blind and self._drops) or (is_repeat and self._drops_repeats):
            return None
        if self._answers_presence:
            is_blind |= self._check.novelty is Novelty.TEXT_ONLY
            is_blind |= self._sensor.reader.has_several_senders
            is_repeat |= bool(self._users.earlier_robots)
        return replace(arrival, is_blind=is_blind, is_repeat=is_repeat)

    def examine(self) -> Finding | None:
        """Look for other robots on the topic, and return the finding about a lasting fault."""
        if self._checks:
            self._users.follow()
        if (fault := self._check.lasting_fault) is not None:
            return self._blind_finding(fault)
        return self._shared_finding() if self._has_images else None

    def is_dropping(self, finding: Finding) -> bool:
        """Return whether the model gets no images because of a finding of `examine`."""
        return self._drops and finding.code == CAMERA_BLIND.code

    def _shared_finding(self) -> Finding | None:
        topic = self._sensor.topic_name
        if self._sensor.reader.has_several_senders:
            effect = ', and gives no evidence of absence' if self._answers_presence else ''
            return CAMERA_SHARED.finding(
                f'{topic} has images of more than one publisher{effect}',
                f'give each camera its own topic; `ros2 topic info -v {topic}` lists the drivers',
            )
        if robots := self._users.earlier_robots:
            effect = 'gives no evidence' if self._answers_presence else 'repeats that evidence'
            cause = f'the camera on {topic} already counts for {listed(robots)}'
            return CAMERA_SHARED.finding(f'{cause}, so this robot {effect}', SHARED_SENSOR_FIX)
        return None

    def _blind_finding(self, fault: CameraFault) -> Finding:
        topic = self._sensor.topic_name
        effect = 'gives no evidence' if self._drops else 'still gives evidence'
        fix = 'check its lens, light and driver'
        if fault is CameraFault.GARBLED:
            fix = "check that the driver's pixel format matches the `encoding` of its messages"
        if self._answers_presence and not self._drops:
            effect = 'gives no evidence of absence'
        elif not self._drops:
            fix += '; set `blind_camera` to drop, or to ignore for a feed of still images'
        return CAMERA_BLIND.finding(f'the camera on {topic} {fault.value}, and {effect}', fix)

    def destroy(self) -> None:
        """Destroy the entities."""
        self._users.destroy()
        if self._publisher is not None:
            self._node.destroy_lifecycle_publisher(self._publisher)
