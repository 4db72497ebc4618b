"""A robot decodes a scan only for an image that counts for a search."""

from dataclasses import replace

import numpy as np
from PIL import Image
import pytest
from rclpy.serialization import serialize_message
from sensor_msgs.msg import LaserScan
from swarm_testing.simulations.search import scripted

from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.ros.node.node_part import PartContext
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.search import cells
from swarm_consensus.features.fleet.search.messages import ScoutNotification, SearchOrder
from swarm_consensus.features.fleet.search.node import sensors
from swarm_consensus.features.fleet.search.protocol.rows import SearchRow
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.features.mapping.objects.perception.tracking import Tracking, TrackingSettings
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_consensus.simulation.robot_settings import settings_of

VIEW = FieldOfView(np.array([1.0, 2.0, 0.0]), np.eye(3), 1.2, 1.2, 3.0)
IDLE = ScoutNotification(
    time_ms=0,
    searches=(),
    questions=(),
    looks=(),
    look=None,
    look_status=TaskStatus.CANCELLED,
    speed=0.0,
    spent=0,
    leads=False,
)


class Robot:
    """The sensors of a scout in an empty room, with the members of `ObjectPart` that they use."""

    def __init__(self, directory):
        Image.new('L', (40, 40), 254).save(directory / 'map.png')
        (directory / 'map.yaml').write_text(
            '{image: map.png, resolution: 0.1, origin: [0, 0, 0], negate: 0,'
            ' occupied_thresh: 0.65, free_thresh: 0.25}'
        )
        (directory / 'swarm.yaml').write_text(
            'swarm: s\nrobots: 1\nsite: {map: map.yaml}\nconsensus: {objects: true}'
        )
        config = settings_of(load_swarm(directory / 'swarm.yaml'))[0].config
        self.floor = config.of(SiteSettings).site.floor
        self.tracking = Tracking(TrackingSettings(frame='map'))
        self.tracking.view = VIEW
        self.tracking.base = (1.0, 2.0, 0.0)
        self.problems = Problems()
        self.followers = []
        self._tracker = Tracker(TrackerSettings())
        self._sharing = MapSharing(MapSettings(config.robot, config.robots))
        self._now_ns = SECOND
        context = PartContext(None, config, {}, None, None, None, None, perception=[self])
        self._sensors = sensors.ScoutSensors(context)
        self._sensors.step(self._sharing, self._now_ns)

    def match(self, topic, kinds, take):
        self._take_scan = take

    def notify(self, state):
        self._sensors.deliver(state)
        self._sensors.step(self._sharing, self._now_ns)

    def take_image(self, after_ns=SECOND):
        """Pass a scan and an image without detections to the sensors."""
        self._now_ns += after_ns
        now_ns = self._now_ns
        scan = LaserScan(angle_max=1.0, angle_increment=0.5, range_max=9.0, ranges=[3.0] * 3)
        scan.header.frame_id = 'map'
        scan.header.stamp.sec, scan.header.stamp.nanosec = divmod(now_ns, SECOND)
        self._take_scan(LaserScan, serialize_message(scan))
        self._tracker.update(scripted()(VIEW, now_ns), now_ns)
        self._sharing.share(self._tracker.tracks(now_ns), now_ns, now_ns, VIEW)
        self._sensors.tracked(now_ns)


def searching(floor):
    start = cells.search_of(floor, SearchOrder())
    search = SearchRow(
        number=1,
        name='search_1',
        label='',
        site=start.site,
        grid=start.grid,
        floor=start.floor,
        seen=bytes(len(start.floor)),
        started_ms=0,
        changed_ms=0,
        deadline_ms=start.limit_ms,
    )
    return replace(IDLE, searches=(search,))


@pytest.fixture
def decoded(monkeypatch):
    """The scans that were decoded."""
    scans = []
    decode = sensors.scan_from_serialized

    def recording(data):
        scans.append(data)
        return decode(data)

    monkeypatch.setattr(sensors, 'scan_from_serialized', recording)
    return scans


def test_scan_is_decoded_only_while_a_search_runs(tmp_path, decoded):
    robot = Robot(tmp_path)
    robot.take_image()
    assert len(decoded) == 0
    robot.notify(searching(robot.floor))
    robot.take_image()
    assert len(decoded) == 1
    robot.notify(IDLE)
    robot.take_image()
    assert len(decoded) == 1
    assert not robot.problems.counts


def test_scan_is_not_decoded_for_an_image_that_the_search_skips(tmp_path, decoded):
    robot = Robot(tmp_path)
    robot.notify(searching(robot.floor))
    robot.take_image()
    robot.take_image(after_ns=100 * MILLISECOND)
    assert len(decoded) == 1
