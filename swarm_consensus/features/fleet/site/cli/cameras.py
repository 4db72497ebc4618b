"""Listens to the running cameras of a swarm, to learn which are fixed and what they see."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial
import time

from rclpy.qos import QoSProfile, ReliabilityPolicy
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.geometry.transforms import TransformBuffer
from swarm_consensus.core.base.graph.topic_names import resolve_topic
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.client.cli.own_node import create_own_node
from swarm_consensus.core.decide.values.zones import ZONE_FRAME
from swarm_consensus.core.ros.transform_topics import (
    STATIC,
    TF_STATIC,
    TransformFeed,
    transform_topics,
)
from swarm_consensus.features.fleet.site.zones import CameraSurvey, FileZone, SurveyedView
from swarm_consensus.msg import ZoneView

# The survey waits this long for a silent camera.
LISTEN_MAX_S = 8.0
# It goes on this long after the last camera is heard, since transforms may be discovered later.
SETTLE_S = 2.0
_SPIN_S = 0.02
# One image gives a view of each zone at once.
_VIEWS = QoSProfile(depth=200, reliability=ReliabilityPolicy.BEST_EFFORT)


def survey_cameras(zones: Sequence[FileZone], domains: Sequence[int | None]) -> CameraSurvey:
    """
    Return the newest view of each camera that is heard.

    :param domains: as in `asking.add_file_arguments`. A station passes on views but no transforms,
        so the last domain, that of the robots on this host, takes precedence.
    """
    cameras = {key: spec for zone in zones for key, spec in zone.cameras.items()}
    with ExitStack() as stack:
        listeners = [_DomainListener(stack, domain, cameras) for domain in domains]
        end_s = time.monotonic() + LISTEN_MAX_S
        while time.monotonic() < end_s:
            for listener in listeners:
                listener.spin()
            if all(any(key in each.views for each in listeners) for key in cameras):
                end_s = min(end_s, time.monotonic() + SETTLE_S)
    return {key: view for each in listeners for key, view in each.survey().items()}


class _DomainListener:
    """
    The views and static transforms in one ROS domain.

    Robots may use the same frame names, so each has its own tree, fed as its inference_node's is.
    """

    def __init__(
        self, stack: ExitStack, domain: int | None, cameras: dict[tuple[str, str], NodeSpec]
    ) -> None:
        node, self._executor = create_own_node(stack, domain)
        self._cameras = cameras
        self._trees: dict[str, TransformBuffer] = {}
        self.views: dict[tuple[str, str], ZoneView] = {}
        for robot, spec in {robot: spec for (robot, _), spec in cameras.items()}.items():
            resolve = partial(resolve_topic, spec)
            receive = partial(self._on_view, robot)
            node.create_subscription(ZoneView, resolve('zone_view'), receive, _VIEWS)
            self._trees[robot] = TransformBuffer()
            # The robot itself reports invalid transforms.
            feed = TransformFeed(
                self._trees[robot], Problems(), lambda _: None, lambda _: False, ()
            )
            for topic in transform_topics(TF_STATIC, resolve):
                take = partial(feed.take, topic, True)
                node.create_subscription(TFMessage, resolve(topic), take, STATIC, raw=True)

    def spin(self) -> None:
        """Receive messages for a moment."""
        self._executor.spin_once(timeout_sec=_SPIN_S)

    def survey(self) -> CameraSurvey:
        """Return the views so far."""
        return {
            (robot, subject): SurveyedView(
                tuple(view.zone), bytes(view.cells), self._is_fixed(robot, view.header.frame_id)
            )
            for (robot, subject), view in self.views.items()
        }

    def _on_view(self, robot: str, view: ZoneView) -> None:
        if (robot, view.subject) in self._cameras:
            self.views[robot, view.subject] = view

    def _is_fixed(self, robot: str, frame: str) -> bool | None:
        tree = self._trees[robot]
        path = tree.path_to_root(frame.lstrip('/'))
        if path[-1] == tree.path_to_root(ZONE_FRAME)[-1]:
            return True
        return False if len(path) > 1 else None
