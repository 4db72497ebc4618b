"""The dashboard's map: its topics, and the page in a real browser with real nodes."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import replace
import io
from itertools import combinations
import math
import threading
from typing import Any

from geometry_msgs.msg import PoseStamped, PoseWithCovarianceStamped
from nav_msgs.msg import OccupancyGrid, Odometry, Path
import numpy as np
from PIL import Image
import pytest
from swarm_testing.browser import PHONE, SIZE, assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.features.admin.stations.node.demand import MIRROR_NODE
from swarm_consensus.msg import Decision, MapObject, ObjectMap, WorkerState
from swarm_consensus.views.fleet_map.state import FleetMap, FleetMapOptions
from swarm_consensus.views.live.map_topics import MapTopics
from swarm_consensus.views.picture import Picture

# Runs in the map's worker, and records the box of each label of the newest frame.
RECORD_LABELS = """() => {
  const pens = OffscreenCanvasRenderingContext2D.prototype;
  const { clearRect, fillText } = pens;
  pens.clearRect = function (...given) { self.labels = []; clearRect.apply(this, given); };
  pens.fillText = function (text, x, y) {
    const box = [x, y - 6, x + this.measureText(text).width, y + 6];
    if (this.textAlign === 'left') labels.push([text, ...box]);
    fillText.call(this, text, x, y);
  };
  self.labels = [];
}"""


def grid(frame: str = 'map') -> OccupancyGrid:
    """Return a room at x 0..10 and y 0..8 with a block at x 8..10 and y 0..1, as a rotated grid."""
    cells = np.zeros((20, 16), np.int8)
    cells[:4, :2] = 100
    message = OccupancyGrid(data=array('b', cells.tobytes()))
    message.header.frame_id = frame
    info = message.info
    info.resolution, info.height, info.width = 0.5, *cells.shape
    info.origin.position.x = 10.0
    info.origin.orientation.z = info.origin.orientation.w = math.sqrt(0.5)
    return message


def located(kind: Any, frame: str, x: float, y: float) -> Any:
    """Return a pose message with a heading of 90 degrees."""
    message = kind()
    message.header.frame_id = frame
    pose = message.pose if kind is PoseStamped else message.pose.pose
    pose.position.x, pose.position.y = x, y
    pose.orientation.z = pose.orientation.w = math.sqrt(0.5)
    return message


def crowd() -> ObjectMap:
    """Return one object that stands alone, and more in one spot than can have a label."""
    places = [(8.0, 6.0), *((4.0 + number % 6 / 5, 5.0 + number // 6 / 5) for number in range(30))]
    message = ObjectMap()
    message.header.frame_id = 'map'
    message.objects = [
        MapObject(
            id=f'object_{number}',
            labels=['cone' if number else EVIL],
            probabilities=[0.9],
            level=Decision.LEVEL_FUSED,
            status=Decision.STATUS_DECIDED,
            x=x,
            y=y,
            covariance=[0.01 if number else 0.09, 0.0, 0.0, 0.0, 0.01, 0.0, 0.0, 0.0, 0.01],
        )
        for number, (x, y) in enumerate(places)
    ]
    return message


@contextmanager
def publishing(repeated: list[tuple[Any, Any]]) -> Iterator[None]:
    """Repeat messages in a thread; positions would expire while the test waits for the browser."""
    done = threading.Event()

    def repeat() -> None:
        while not done.wait(0.2):
            for publisher, message in repeated:
                publisher.publish(message)

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            done.set()
            running.result()


@pytest.mark.soak
def test_map_page_shows_floor_plan_robots_and_objects_at_their_positions(
    swarm, processes, tmp_path
):
    served = Served(processes, tmp_path / 'token')
    with (
        NodeProbe('/') as probe,
        console_page(served.url, 'map', served.token) as page,
        ExitStack() as stack,
    ):
        probe.publisher(OccupancyGrid, 'map', latched_qos(1)).publish(grid())
        for robot in swarm.names:
            probe.publisher(ObjectMap, f'{robot}/object_map', latched_qos(1)).publish(crowd())
        plan = Path(poses=[located(PoseStamped, '', x, 2.0) for x in (2.0, 3.0, 4.0)])
        plan.header.frame_id = 'map'
        repeated = [
            (probe.publisher(type(message), topic), message)
            for topic, message in {
                'robot_1/amcl_pose': located(PoseWithCovarianceStamped, 'map', 2.0, 2.0),
                'robot_1/plan': plan,
                'robot_2/worker': WorkerState(on_duty=True, x=7.0, y=3.0),
                'robot_3/odom': located(Odometry, 'odom', 5.0, 5.0),
                'robot_3/pose': located(PoseWithCovarianceStamped, EVIL, 5.0, 5.0),
            }.items()
        ]
        stack.enter_context(publishing(repeated))
        canvas = page.locator('.map-canvas')

        def shows(selector: str, *texts: str) -> None:
            probe.wait_for(lambda: all(text in page.inner_text(selector) for text in texts))

        def pixel(x: float, y: float) -> dict[str, float]:
            box = canvas.bounding_box()
            scale = min((box['width'] - 20) / 10, (box['height'] - 88) / 8)
            return {
                'x': box['width'] / 2 + (x - 5) * scale,
                'y': box['height'] / 2 - (y - 4) * scale,
            }

        def is_dark(*places: tuple[float, float]) -> list[bool]:
            image = Image.open(io.BytesIO(canvas.screenshot())).convert('L')
            return [
                image.getpixel(tuple(map(round, pixel(*each).values()))) < 128 for each in places
            ]

        page.click('.map-tools >> text=List')
        shows(
            '.map-list',
            'x 2.0 m, y 2.0 m',
            'heading 90°',
            'x 7.0 m, y 3.0 m',
            'heading unknown',
            EVIL,
        )
        shows('.map-notes', 'No position: robot_3', f"its frame is '{EVIL}'")
        shows('.map-legend', 'Planned route', '95 % region')
        assert_accessible(page)
        page.click('.map-tools >> text=List')
        # The block, the opposite corners of the room, and the route.
        places = (9.3, 0.3), (0.7, 0.3), (9.3, 7.7), (3.3, 2.0)
        probe.wait_for(lambda: is_dark(*places) == [True, False, False, True])
        # Odometry of another frame is not received for long.
        probe.wait_for(lambda: repeated[3][0].get_subscription_count() == 0)

        (worker,) = page.workers
        worker.evaluate(RECORD_LABELS)
        page.click('.map-tools >> text=Fit')
        labels = probe.wait_for(lambda: worker.evaluate('labels'))
        assert {'robot_1', 'robot_2', 'cone 90 %'} <= {each[0] for each in labels}
        for one, other in combinations(labels, 2):
            apart = any(one[n + 2] <= other[n] or other[n + 2] <= one[n] for n in (1, 2))
            assert apart, (one, other)
        shows('.map-crowd', 'labels hidden')
        keep_screenshot(page, 'map')

        canvas.click(position=pixel(1.0, 7.0))
        shows('.map-offer', 'x 1.0 m, y 7.0 m')
        page.keyboard.press('Enter')
        assert float(page.input_value('dialog [name=y]')) == pytest.approx(7.0, abs=0.03)
        page.click('dialog >> text=Close')
        # Dragging moves the point (3, 7) to the centre, where Enter finds it after a zoom.
        corner = canvas.bounding_box()
        for place, press in (((3.0, 7.0), page.mouse.down), ((5.0, 4.0), page.mouse.up)):
            page.mouse.move(*(corner[axis] + each for axis, each in pixel(*place).items()))
            press()
        for key in ('+', 'ArrowLeft', 'ArrowRight', 'Enter'):
            canvas.press(key)
        shows('.map-offer', 'x 3.0 m, y 7.0 m')
        page.keyboard.press('Escape')
        canvas.press('0')
        probe.wait_for(lambda: is_dark((8.2, 0.8), (7.8, 0.8)) == [True, False])
        canvas.click(position=pixel(8.0, 6.0))
        page.wait_for_url('**/map/object/object_0')
        shows('.map-offer', 'Add a task at this object')
        page.goto(f'{served.url}/#/map')
        # On a phone, the offer would cover the robot.
        canvas.press('Escape')

        page.set_viewport_size(PHONE)
        probe.wait_for(lambda: is_dark((8.2, 0.8), (7.8, 0.8)) == [True, False])
        keep_screenshot(page, 'map-phone')
        canvas.click(position=pixel(7.0, 3.0))
        page.wait_for_url('**/map/robot/robot_2')

        # If the worker fails, the page says so and shows no old frame.
        page.set_viewport_size(SIZE)
        page.goto(f'{served.url}/#/map')
        probe.wait_for(lambda: is_dark((3.3, 2.0)) == [True])
        worker.evaluate("() => { onmessage = () => { throw new Error('broken'); }; }")
        page.click('.map-tools >> text=Fit')
        shows('.map-notes', 'The map cannot be drawn')
        assert is_dark((3.3, 2.0)) == [False]
        page.goto('about:blank')
        probe.wait_for(lambda: repeated[1][0].get_subscription_count() == 0)


def test_private_floor_plan_needs_opt_in_and_invalid_one_is_ignored(ros_environment):
    view = Picture().look(0)
    with NodeProbe('/robot_1', MIRROR_NODE) as probe:
        publisher = probe.publisher(OccupancyGrid, 'map', latched_qos(1))
        publisher.publish(grid())
        fleet, options = FleetMap(), FleetMapOptions()

        def notes() -> str:
            topics.follow({'robot_1': '/robot_1'}, 'map')
            return ' '.join(fleet.collections(view, 0.0)['map']['']['notes'])

        topics = MapTopics(probe.node, fleet, options)
        probe.wait_for(lambda: '--public-map' in notes())
        assert probe.node.count_subscribers('/robot_1/map') == 0
        topics = MapTopics(probe.node, fleet, replace(options, public=True))
        probe.wait_for(lambda: not notes() and fleet.floor)
        short = grid()
        short.data.pop()
        for message, reason in ((short, '319 cells, not 16 x 20'), (grid('site'), "'site'")):
            publisher.publish(grid())
            probe.wait_for(lambda: fleet.floor)
            publisher.publish(message)
            probe.wait_for(lambda reason=reason: reason in notes())
            assert fleet.floor is None
