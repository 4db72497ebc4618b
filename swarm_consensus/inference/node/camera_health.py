"""The check of the camera in inference_node, its topic `blind_images`, and its finding."""

from __future__ import annotations

from collections.abc import Mapping
import time
from typing import Any

from std_msgs.msg import Header

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.inference.camera_check import CameraCheck
from swarm_consensus.inference.finding_kinds import CAMERA_BLIND
from swarm_consensus.inference.node.output import Arrival
from swarm_consensus.inference.pixels import Pixels

DEPTH = 10


class CameraHealth:
    """Applies the parameter `blind_camera` to each image."""

    def __init__(self, node: ManagedNode, values: Mapping[str, Any]) -> None:
        self._node = node
        # The images of a tracker are crops of several objects, and not those of a camera.
        self._checks = values['blind_camera'] != 'ignore' and values['subject_from'] == 'fixed'
        self.drops = values['blind_camera'] == 'drop'
        # The new stamp of a repeated image would make old evidence look younger than it is.
        self._drops_repeats = self.drops and values['task'] != 'detection'
        self._answers_presence = bool(values['detect'])
        self._check = CameraCheck(
            may_repeat=node.get_parameter('use_sim_time').value, needs_detail=self._answers_presence
        )
        self._publisher = None
        if values['task'] == 'detection':
            self._publisher = node.create_lifecycle_publisher(Header, 'blind_images', DEPTH)

    def checked(self, arrival: Arrival, pixels: Pixels | None) -> Arrival | None:
        """Check a message in the worker's thread; return None if the model must not use it."""
        if pixels is None or not self._checks:
            return arrival
        is_blind = self._check.check(pixels, time.monotonic()) is not None
        is_repeat = self._check.is_repeat
        if is_blind and self._publisher is not None:
            self._publisher.publish(Header(stamp=arrival.stamp, frame_id=arrival.frame_id))
        if (is_blind and self.drops) or (is_repeat and self._drops_repeats):
            return None
        return replace(arrival, is_blind=is_blind, is_repeat=is_repeat)

    def finding(self, topic: str) -> Finding | None:
        """Return the finding about a lasting fault."""
        if (fault := self._check.lasting_fault) is None:
            return None
        effect = 'gives no evidence' if self.drops else 'still gives evidence'
        fix = 'check its lens, light and driver'
        if self._answers_presence and not self.drops:
            effect = 'gives no evidence of absence'
        elif not self.drops:
            fix += '; set `blind_camera` to drop, or to ignore for a feed of still images'
        return CAMERA_BLIND.finding(f'the camera on {topic} {fault.value}, and {effect}', fix)

    def destroy(self) -> None:
        """Destroy the publisher."""
        if self._publisher is not None:
            self._node.destroy_lifecycle_publisher(self._publisher)
