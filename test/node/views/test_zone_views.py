"""The views and `swarm check` on a real robot with a zone, whose two cameras the test plays."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
import os
from pathlib import Path
import threading

from geometry_msgs.msg import TransformStamped
import numpy as np
import pytest
from swarm_testing.browser import assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import Served
from swarm_testing.node_probe import NodeProbe
from swarm_testing.polling import wait_until
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage

from swarm_consensus.cli.main import main
from swarm_consensus.core.decide.values.zones import zone_grid
from swarm_consensus.core.ros.transform_topics import STATIC
from swarm_consensus.msg import ZoneView
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.zones.shown import shown_zones

FILE = """
swarm: zoned
robots: 1
network: {{domain_id: {domain}}}
consensus: {{name_probe: 0}}
inference:
  - {{name: ceiling, model: {model}, topic: ceiling/image}}
  - {{name: front, model: {model}, topic: front/image}}
subjects:
  crossing: {{detect: cone, zone: [[4, 1], [7, 1], [7, 3], [4.5, 3]]}}
"""
ZONE = (4.0, 1.0, 7.0, 1.0, 7.0, 3.0, 4.5, 3.0)
IS_WEST = zone_grid(ZONE).rectangles[:, 0] < 5.5
EAST_TEXT = 'of the zone, within x 5.8 to 7.0 and y 1.0 to 3.0'

_Cells = dict[str, np.ndarray]


def mount(parent: str, child: str) -> TransformStamped:
    transform = TransformStamped(child_frame_id=child)
    transform.header.frame_id = parent
    transform.transform.rotation.w = 1.0
    return transform


@pytest.fixture
def cells(processes: ProcessGroup, repository: Path, tmp_path: Path) -> Iterator[_Cells]:
    """The cells that each camera repeats: a fixed one sees the west, and a moving one the east."""
    model = repository / 'models' / 'object_detector.onnx'
    text = FILE.format(domain=os.environ['ROS_DOMAIN_ID'], model=model)
    RobotProcesses.from_text(processes, tmp_path, text).start('robot_1/consensus_node')
    repeated = {'ceiling': np.where(IS_WEST, -30, 0), 'front': np.where(IS_WEST, 0, -30)}
    done = threading.Event()
    with NodeProbe('/robot_1') as probe, ThreadPoolExecutor(1) as pool:
        mounts = TFMessage(transforms=[mount('map', 'ceiling'), mount('base_link', 'front')])
        probe.publisher(TFMessage, 'tf_static', STATIC).publish(mounts)
        publisher = probe.publisher(ZoneView, 'zone_view')

        def repeat() -> None:
            while not done.wait(0.2):
                for camera, seen in dict(repeated).items():
                    view = ZoneView(subject=f'crossing@{camera}', zone=ZONE, cells=seen.tolist())
                    view.header.frame_id = camera
                    view.header.stamp = probe.node.get_clock().now().to_msg()
                    publisher.publish(view)

        running = pool.submit(repeat)
        try:
            yield repeated
        finally:
            done.set()
            running.result()


def test_observer_and_check_see_what_the_cameras_cover(cells: _Cells, tmp_path: Path, capsys):
    with Listener() as listener:

        def shown() -> list[tuple[str, str]]:
            return [(each.answer, each.note) for each in shown_zones(listener.look())]

        wait_until(shown, lambda found: found == [('absent', '')])
        assert main(['check', str(tmp_path / 'swarm.yaml')]) == 0
        (warning,) = (x for x in capsys.readouterr().out.splitlines() if 'warning: zone' in x)
        assert 'no fixed camera sees' in warning and EAST_TEXT in warning
        cells['front'] = 0 * cells['front']
        wait_until(shown, lambda found: found[0][0] == 'no answer' and EAST_TEXT in found[0][1])


@pytest.mark.soak
def test_page_shows_a_zone_without_a_floor_plan(cells: _Cells, processes, tmp_path: Path):
    served = Served(processes, tmp_path / 'token', patient=True)
    with console_page(served.url, '', served.token) as page:

        def shows(selector: str, *texts: str) -> None:
            wait_until(lambda: page.inner_text(selector), lambda x: all(y in x for y in texts))

        page.click('.map-tools >> text=List')
        page.wait_for_selector('.map-list td:text-is("absent")')
        keep_screenshot(page, 'zone_absent')
        cells['front'] = 0 * cells['front']
        shows('.map-list', 'no answer', EAST_TEXT)
        shows('.map-legend', 'Zone: no answer', 'Floor not seen')
        assert_accessible(page)
        keep_screenshot(page, 'zone_unseen')
        cells['ceiling'] = -cells['ceiling']
        page.wait_for_selector('.map-list td:text-is("present")')
        keep_screenshot(page, 'zone_present')
        page.click('#tabs a:text-is("Answers")')
        shows('.answer-card', 'present', 'robot_1 95', EAST_TEXT)
        keep_screenshot(page, 'zone_card')


@pytest.mark.soak
def test_site_asks_the_running_cameras(cells: _Cells, repository: Path, tmp_path: Path, capsys):
    file = tmp_path / 'with_site.yaml'
    site = f'site: {{map: {repository}/worlds/two_rooms/map.yaml}}\n'
    file.write_text((tmp_path / 'swarm.yaml').read_text() + site)
    assert main(['site', '--running', str(file), '--output', str(tmp_path / 'site.png')]) == 0
    output = capsys.readouterr().out
    assert 'no fixed camera sees' in output and EAST_TEXT in output
