"""The sheet of a robot in a real browser, with real nodes: consensus, inference and nav_worker."""

from __future__ import annotations

from array import array
import json
import sys
from typing import Any

import numpy as np
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import BatteryState, Image
from swarm_testing.browser import PHONE, assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.nav_robot import Body, FaultyNavigator
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import answering_model
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.core.settings.version import package_version

WIDTH, HEIGHT, GRAY = 320, 240, 90
# The model's box is at x 80..240 and y 120..200 of the image.
BOX = (8, 16, 24, 24, 0.9, 0)
# The largest difference from gray, around the lower edge of the box and far away from it.
COLOURED = """(canvas) => [[150, 196], [10, 10]].map(([x, y]) => Math.max(
  ...canvas.getContext('2d').getImageData(x, y, 6, 6).data
    .filter((_, i) => i % 4 < 3).map((each) => Math.abs(each - 90))))"""


def start(processes: Any, module: str, **parameters: object) -> None:
    command = [sys.executable, '-m', f'swarm_consensus.{module}', '--ros-args']
    command += ['-r', '__ns:=/robot_1']
    for name, value in parameters.items():
        command += ['-p', f'{name}:={json.dumps(value)}']
    processes.start(command, module.rpartition('.')[2])


def test_the_sheet_shows_a_robot_and_subscribes_to_its_camera_only_while_open(processes, tmp_path):
    robots = RobotProcesses(processes, 1)
    robots.start_all()
    model = answering_model(
        tmp_path / 'm.onnx',
        [1, 3, 32, 32],
        {'output0': np.array([[BOX]], np.float32)},
        {'names': repr({0: EVIL, 1: 'cone', 2: 'box'}), 'end2end': 'True'},
    )
    start(processes, 'inference.node.inference_node', task='detection', model=str(model))
    start(processes, 'features.tasks.worker.nav_worker')
    served = Served(processes, tmp_path / 'token')
    with NodeProbe('/robot_1') as probe, console_page(served.url, 'map/robot/robot_1') as page:
        node, sheet = probe.node, page.locator('.detail-robot')
        body = Body(node, 'robot_1')
        camera = probe.publisher(Image, 'image', qos_profile_sensor_data)
        battery, level = probe.publisher(BatteryState, 'battery_state'), BatteryState()
        image = Image(height=HEIGHT, width=WIDTH, encoding='rgb8', step=3 * WIDTH)
        image.data = array('B', [GRAY] * (3 * WIDTH * HEIGHT))

        def publish() -> None:
            image.header.stamp = node.get_clock().now().to_msg()
            camera.publish(image)
            battery.publish(level)

        def shows(*texts: str) -> None:
            probe.wait_for(lambda: all(text in sheet.inner_text() for text in texts))

        def subscribers() -> int:
            topics = ('/robot_1/image', '/robot_1/detections_image')
            found = [
                each for topic in topics for each in node.get_subscriptions_info_by_topic(topic)
            ]
            return sum(each.node_name != 'inference_node' for each in found)

        node.create_timer(0.2, publish)
        shows('Nav2 missing', 'Battery\nnot reported', package_version(), f'{EVIL} 0.90')
        node.get_logger().warning(f'wheel {EVIL}')
        shows(f'wheel {EVIL}', 'enter the token')
        assert page.request.get(f'{served.url}/api/robot/image?robot=robot_1').status == 401
        assert subscribers() == 0

        FaultyNavigator(node, body)
        level.percentage = 0.1
        page.fill('#token', served.token)
        page.press('#token', 'Enter')
        shows('battery low', '10 %', 'Taken', 'With boxes')
        on_box, elsewhere = sheet.locator('canvas').evaluate(COLOURED)
        assert on_box > 30 > elsewhere
        assert sheet.locator('img').count() == 0
        keep_screenshot(page, 'robot')
        assert_accessible(page)
        page.set_viewport_size(PHONE)
        keep_screenshot(page, 'robot_phone')

        level.percentage = 0.8
        sheet.get_by_label('Camera', exact=True).select_option('image')
        shows('no task is open', '80 %', 'Without boxes')

        # Without images the subscription lasts long enough to be seen, and the last one ages.
        camera.publish = lambda _: None
        probe.wait_for(subscribers)
        shows('No new image', 'old Taken')
        page.click('#sheet-close')
        probe.wait_for(lambda: not subscribers())
        requests: list[str] = []
        page.on('request', lambda request: requests.append(request.url))
        probe.turn(1.5)
        assert not subscribers() and not [each for each in requests if '/api/robot' in each]

        robots.kill(['robot_1'])
        page.evaluate("location.hash = '#/map/robot/robot_1'")
        shows('not heard', 'Last heard', 'Battery\nnot reported')
