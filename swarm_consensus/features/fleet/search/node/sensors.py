"""Connects the scout to the object map of consensus_node, and to the robot's scan and camera."""

from __future__ import annotations

from collections import deque
from functools import partial
from typing import TYPE_CHECKING, NamedTuple
import zlib

from sensor_msgs.msg import LaserScan
from std_msgs.msg import Header

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.geometry.transforms import NoTransformError
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.node.node_part import PartContext
from swarm_consensus.features.fleet.search.messages import ScoutNotification
from swarm_consensus.features.fleet.search.scouting.scout import Scout
from swarm_consensus.features.fleet.search.settings import SearchSettings
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.inference.node.range_messages import (
    header_from_serialized,
    scan_from_serialized,
)

if TYPE_CHECKING:
    from swarm_consensus.features.mapping.objects.node.part import ObjectPart
    from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

# Scans in closer succession are dropped.
SCAN_INTERVAL_NS = 100 * MILLISECOND
# This many scans are kept, which covers the time that a slow detector may take for an image.
SCANS_MAX = 100
# A scan belongs to an image if their stamps differ by at most this much.
SKEW_NS = 500 * MILLISECOND


# The images of a camera count again this long after its last blind one. The header of a blind image
# may arrive after its detections, and the one before it then stands in.
RECOVERY_NS = 500 * MILLISECOND
# Detections come at most this late. An older stamp means that the clock was set back.
DELAY_MAX_NS = SCANS_MAX * SCAN_INTERVAL_NS
CAMERAS_MAX = 32


class _Scan(NamedTuple):
    """A serialized LaserScan, of which only the header was decoded."""

    stamp_ns: int
    frame: str
    data: bytes


class ScoutSensors:
    """A `MapFollower` of the node's `ObjectPart`; create it only if the robot `can_look`."""

    def __init__(self, context: PartContext) -> None:
        config = context.config
        settings = config.of(SearchSettings)
        site = config.of(SiteSettings).site
        assert site is not None
        self._objects: ObjectPart = context.perception[0]
        self._scans: deque[_Scan] = deque(maxlen=SCANS_MAX)
        self._scout: Scout | None = None
        crop = None
        if settings.second_look and settings.second_look_camera:
            crop = self._objects.cropper(settings.second_look_camera, 'second_look_camera')
        self._models = sorted(config.profile.models.values())
        self._pushed_models = context.pushed_models
        self._model = 0
        # The stamp of the newest message on `blind_images`, by the frame of its camera.
        self._blind_ns: dict[str, int] = {}
        self._create = partial(Scout, config.robot, settings, site, crop=crop)
        if settings.search_scan:
            self._objects.match(settings.search_scan, (LaserScan,), self._on_scan)
        self._objects.followers.append(self)

    def deliver(self, output: ScoutNotification) -> None:
        """Pass an output of the runtime to the scout; thread-safe."""
        if (scout := self._scout) is not None:
            scout.deliver(output)

    def step(self, sharing: MapSharing, now_ns: int) -> list[Input]:
        """Return the scout's operations. Each activation of the node has its own map."""
        # The calibration of one model does not hold for the file that a push puts in its place.
        model = zlib.crc32(' '.join([*self._models, *self._pushed_models]).encode())
        if self._scout is None or self._scout.sharing is not sharing or model != self._model:
            self._model = model
            self._scout = self._create(sharing, model=model)
        return self._scout.step(now_ns)

    def tracked(self, stamp_ns: int) -> None:
        """Pass the view of the newest image to the scout."""
        tracking = self._objects.tracking
        blind_ns = self._blind_ns.get(tracking.sensor)
        if blind_ns is not None and -DELAY_MAX_NS <= stamp_ns - blind_ns <= RECOVERY_NS:
            return
        if self._scout is not None and tracking.view is not None and tracking.base is not None:
            self._scout.see(tracking.view, tracking.base, partial(self._scan_at, stamp_ns))

    def on_blind(self, header: Header) -> None:
        """Handle a message on `blind_images`."""
        if len(self._blind_ns) >= CAMERAS_MAX:
            self._blind_ns.clear()
        self._blind_ns[header.frame_id.lstrip('/')] = stamp_to_ns(header.stamp)

    def _on_scan(self, kind: type, data: bytes) -> None:
        try:
            stamp_ns, frame = header_from_serialized(data)
        except PerceptionError as error:
            self._objects.problems.add(error)
            return
        if not self._scans or abs(stamp_ns - self._scans[-1].stamp_ns) >= SCAN_INTERVAL_NS:
            self._scans.append(_Scan(stamp_ns, frame.lstrip('/'), data))

    def _scan_at(self, image_ns: int) -> Floats | None:
        """Decode the scan that is nearest in time and has a transform; None if there is none."""
        tracking = self._objects.tracking
        near = [scan for scan in self._scans if abs(scan.stamp_ns - image_ns) <= SKEW_NS]
        for scan in sorted(near, key=lambda each: abs(each.stamp_ns - image_ns)):
            try:
                to_map = tracking.transforms.lookup(tracking.frame, scan.frame, scan.stamp_ns)
                return to_map.apply(scan_from_serialized(scan.data))[:, :2]
            except PerceptionError as error:
                # The transform of a scan that is newer than the image may still be on its way.
                is_early = scan.stamp_ns > image_ns and isinstance(error, NoTransformError)
                if not is_early:
                    self._objects.problems.add(error)
        return None
