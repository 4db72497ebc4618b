"""The sheet of a robot in a real browser, with real nodes: consensus, inference and nav_worker."""

from __future__ import annotations

from array import array
from concurrent.futures import ThreadPoolExecutor
import json
import os
from pathlib import Path
import sys
import time
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import numpy as np
import pytest
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import BatteryState, Image
from swarm_testing.browser import PHONE, assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, write_keys_section
from swarm_testing.nav_robot import Body, FaultyNavigator
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import answering_model
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.core.settings.version import package_version
from swarm_consensus.msg import Belief

WIDTH, HEIGHT, GRAY = 320, 240, 90
# The model's box is at x 80..240 and y 120..200 of the image.
BOX = (8, 16, 24, 24, 0.9, 0)
# The largest difference from gray, around the lower edge of the box and far away from it.
COLOURED = """(canvas) => [[150, 196], [10, 10]].map(([x, y]) => Math.max(
  ...canvas.getContext('2d').getImageData(x, y, 6, 6).data
    .filter((_, i) => i % 4 < 3).map((each) => Math.abs(each - 90))))"""


def detector(folder: Path, label: str) -> Path:
    return answering_model(
        folder / 'm.onnx',
        [1, 3, 32, 32],
        {'output0': np.array([[BOX]], np.float32)},
        {'names': repr({0: label, 1: 'cone', 2: 'box'}), 'end2end': 'True'},
    )


def gray_image() -> Image:
    data = array('B', [GRAY] * (3 * WIDTH * HEIGHT))
    return Image(height=HEIGHT, width=WIDTH, encoding='rgb8', step=3 * WIDTH, data=data)


def start(processes: Any, module: str, **parameters: object) -> None:
    command = [sys.executable, '-m', f'swarm_consensus.{module}', '--ros-args']
    command += ['-r', '__ns:=/robot_1']
    for name, value in parameters.items():
        command += ['-p', f'{name}:={json.dumps(value)}']
    processes.start(command, module.rpartition('.')[2])


@pytest.mark.soak
def test_the_sheet_shows_a_robot_and_subscribes_to_its_camera_only_while_open(processes, tmp_path):
    robots = RobotProcesses(processes, 1)
    robots.start_all()
    model = detector(tmp_path, EVIL)
    start(processes, 'inference.node.inference_node', task='detection', model=str(model))
    start(processes, 'features.fleet.tasks.worker.nav_worker')
    served = Served(processes, tmp_path / 'token')
    with NodeProbe('/robot_1') as probe, console_page(served.url, 'map/robot/robot_1') as page:
        node, sheet = probe.node, page.locator('.detail-robot')
        body = Body(node, 'robot_1')
        camera = probe.publisher(Image, 'image', qos_profile_sensor_data)
        battery, level = probe.publisher(BatteryState, 'battery_state'), BatteryState()
        image, beliefs = gray_image(), probe.publisher(Belief, 'belief')

        def publish() -> None:
            image.header.stamp = node.get_clock().now().to_msg()
            camera.publish(image)
            battery.publish(level)
            beliefs.publish(Belief(subject='sign', labels=[EVIL, 'b'], log_likelihood=[0.0, -20.0]))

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
        node.create_timer(1.0, lambda: node.get_logger().warning(f'wheel {EVIL}'))
        shows('Shown only with the token', 'enter the token')
        assert 'wheel' not in page.request.get(f'{served.url}/api/robot?robot=robot_1').text()
        assert page.request.get(f'{served.url}/api/robot/image?robot=robot_1').status == 401
        assert subscribers() == 0

        FaultyNavigator(node, body)
        level.percentage = 0.1
        page.fill('#token', served.token)
        page.press('#token', 'Enter')
        shows('battery low', '10 %', 'Taken', 'With boxes', f'wheel {EVIL}')

        def has_box() -> bool:
            on_box, elsewhere = sheet.locator('canvas').evaluate(COLOURED)
            return on_box > 30 > elsewhere

        probe.wait_for(has_box)
        assert sheet.locator('img').count() == 0
        keep_screenshot(page, 'robot')
        assert_accessible(page)
        page.set_viewport_size(PHONE)
        keep_screenshot(page, 'robot_phone')

        shows(f'sign\t{EVIL}\t> 99 %')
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


def get(served: Served, path: str) -> tuple[int, Any, bytes]:
    """Return the status, the headers and the body of a response."""
    request = Request(served.url + path, headers=served.headers)
    try:
        response = urlopen(request, timeout=WAIT_S)
    except HTTPError as error:
        response = error
    with response:
        return response.status, response.headers, response.read()


def test_camera_image_through_a_station_needs_the_look_permission(tmp_path):
    with shared_processes(tmp_path) as group, NodeProbe('/r1') as probe:
        text = (
            'swarm: one\nrobots: [r1]\n'
            f'network: {{link: private, domain_id: {os.environ["ROS_DOMAIN_ID"]}}}\n'
            f'inference: [{{model: {detector(tmp_path, "ball")}, blind_camera: ignore}}]\n'
            'subjects: {ball: {detect: ball}}\n'
        )
        RobotProcesses.from_text(
            group, tmp_path, text + write_keys_section(tmp_path, 'one', ['r1'])
        ).start_all()
        camera = probe.publisher(Image, 'image', qos_profile_sensor_data)
        probe.node.create_timer(0.2, lambda: camera.publish(gray_image()))

        def image_as(name: str, wanted: int) -> tuple[Any, bytes]:
            served = Served(group, tmp_path / 'token', str(tmp_path / 'swarm.yaml'), '--as', name)

            def answered() -> tuple[Any, bytes] | None:
                if b'"working"' not in get(served, '/api/robot?robot=r1')[2]:
                    return None
                status, headers, body = get(served, '/api/robot/image?robot=r1')
                return (headers, body) if status == wanted else None

            with ThreadPoolExecutor(1) as pool:
                # The camera publishes only while the probe spins.
                def ask() -> tuple[Any, bytes] | None:
                    asking = pool.submit(answered)
                    probe.wait_for(asking.done)
                    return asking.result()

                found: tuple[Any, bytes] = probe.wait_for(ask)
            # The image behind a belief needs the same right.
            vote = f'robot=r1&recorder=r1&subject=ball&label=present&recorded_s={time.time()}'
            start = b'\xff\xd8' if wanted == 200 else b'lacks the right `look`'
            probe.wait_for(lambda: start in get(served, f'/api/evidence/image?{vote}')[2])
            assert served.process.interrupt() == 0
            return found

        headers, body = image_as(OPERATOR, 200)
        about = json.loads(headers['Swarm-Image'])
        assert (about['boxes'], body[:2]) == (True, b'\xff\xd8')
        assert b'lacks the right `look`' in image_as(OBSERVER, 403)[1]
