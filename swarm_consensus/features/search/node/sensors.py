"""Connects the scout to the object map of consensus_node, and to the robot's scan and camera."""

from __future__ import annotations

from collections import deque
from functools import partial
from typing import TYPE_CHECKING
import zlib

from sensor_msgs.msg import LaserScan

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.geometry.rigid import Floats
from swarm_consensus.core.geometry.transforms import NoTransformError
from swarm_consensus.core.node.node_part import PartContext
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.features.search.messages import ScoutNotification
from swarm_consensus.features.search.scouting.scout import Scout
from swarm_consensus.features.search.settings import SearchSettings
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.inference.node.range_messages import (
    header_from_serialized,
    scan_from_serialized,
)

if TYPE_CHECKING:
    from swarm_consensus.features.objects.node.part import ObjectPart
    from swarm_consensus.features.objects.runtime.sharing import MapSharing

# Scans are kept at this interval, for as long as a slow detector may take.
APART_NS, SCANS_MAX = 100_000_000, 100
SKEW_NS = 500_000_000


class ScoutSensors:
    """A `MapFollower` of the node's `ObjectPart`; create it only if the robot `can_look`."""

    def __init__(self, context: PartContext) -> None:
        config, settings = context.config, context.config.of(SearchSettings)
        site = config.of(SiteSettings).site
        assert site is not None
        self._objects: ObjectPart = context.perception[0]
        self._scans: deque[tuple[int, str, bytes]] = deque(maxlen=SCANS_MAX)
        self._scout: Scout | None = None
        camera = settings.second_look and settings.second_look_camera
        crop = self._objects.cropper(camera, 'second_look_camera') if camera else None
        models = sorted(config.profile.models.values())
        model = zlib.crc32(' '.join(models).encode())
        self._create = partial(Scout, config.robot, settings, site, model=model, crop=crop)
        if settings.search_scan:
            self._objects.match(settings.search_scan, (LaserScan,), self._on_scan)
        self._objects.followers.append(self)

    def deliver(self, output: ScoutNotification) -> None:
        """Pass an output of the runtime to the scout; thread-safe."""
        if (scout := self._scout) is not None:
            scout.deliver(output)

    def step(self, sharing: MapSharing, now_ns: int) -> list[Input]:
        """Return the scout's operations. Each activation of the node has its own map."""
        if self._scout is None or self._scout.sharing is not sharing:
            self._scout = self._create(sharing)
        return self._scout.step(now_ns)

    def tracked(self, stamp_ns: int) -> None:
        """Pass the view of the newest image to the scout."""
        tracking = self._objects.tracking
        if self._scout is not None and tracking.view is not None and tracking.base is not None:
            self._scout.see(tracking.view, tracking.base, self._scan_at(stamp_ns))

    def _on_scan(self, kind: type, data: bytes) -> None:
        try:
            stamp_ns, frame = header_from_serialized(data)
        except PerceptionError as error:
            self._objects.problems.add(error)
            return
        if not self._scans or abs(stamp_ns - self._scans[-1][0]) >= APART_NS:
            self._scans.append((stamp_ns, frame.lstrip('/'), data))

    def _scan_at(self, stamp_ns: int) -> Floats | None:
        """Return the points of the nearest scan that has a transform, or None."""
        tracking = self._objects.tracking
        near = [each for each in self._scans if abs(each[0] - stamp_ns) <= SKEW_NS]
        for at_ns, frame, data in sorted(near, key=lambda each: abs(each[0] - stamp_ns)):
            try:
                to_map = tracking.transforms.lookup(tracking.frame, frame, at_ns)
                return to_map.apply(scan_from_serialized(data))[:, :2]
            except PerceptionError as error:
                # The transform of a scan that is newer than the image may still be on its way.
                if at_ns <= stamp_ns or not isinstance(error, NoTransformError):
                    self._objects.problems.add(error)
        return None
