"""The history page shows what real robots did before the dashboard was started."""

from __future__ import annotations

from collections.abc import Callable
import math
import time
from typing import Any

from geometry_msgs.msg import TransformStamped
import pytest
from rclpy.qos import qos_profile_sensor_data
from swarm_testing.browser import PHONE, assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.msg import WorkerState


def act_out(probe: NodeProbe, client: SwarmClient) -> tuple[int, int, int]:
    """Return seconds at which robot_1 was at x = 1, at x = 5, and without a position."""
    worker = probe.publisher(WorkerState, 'worker')
    tf = probe.publisher(TFMessage, '/tf')
    detections = probe.publisher(Detection3DArray, 'detections_3d', qos_profile_sensor_data)
    state = WorkerState(on_duty=True, x=1.0, y=2.0)

    def report() -> None:
        worker.publish(state)
        step = TransformStamped(child_frame_id='robot_1/base_link')
        step.header.frame_id, step.header.stamp = 'map', probe.node.get_clock().now().to_msg()
        tf.publish(TFMessage(transforms=[step]))
        found = ObjectHypothesisWithPose()
        found.hypothesis.class_id, found.hypothesis.score = EVIL, 0.9
        found.pose.pose.position.x = 2.0
        message = Detection3DArray(detections=[Detection3D(results=[found])])
        message.header.frame_id, message.header.stamp = step.child_frame_id, step.header.stamp
        detections.publish(message)

    def answer(future: Any) -> Any:
        probe.wait_for(future.done)
        return future.result()

    def insist(ask: Callable[[], Any]) -> None:
        probe.wait_for(lambda: answer(ask()).status is Status.DECIDED)

    def wait_for_record(stream: str, matches: Callable[[Any], bool]) -> None:
        def found() -> bool:
            page = answer(client.log.read(stream, timeout=WAIT_S))
            probe.turn(0.1)
            return bool(page) and any(matches(each.value) for each in page.records)

        probe.wait_for(found)

    def next_second() -> int:
        """Return a whole second, which the slider can select, once it has passed."""
        second = math.ceil(time.time())
        probe.wait_for(lambda: time.time() > second + 0.1)
        return second

    probe.node.create_timer(0.1, report)
    insist(lambda: client.propose('mode', EVIL, timeout=WAIT_S))
    insist(lambda: client.tasks.add(EVIL, 4.0, 4.0, capabilities=['crane'], request_id='add'))
    wait_for_record('tasks', lambda task: task.task == EVIL)
    wait_for_record('objects', lambda thing: thing['event'] == 'appeared')
    wait_for_record('positions', lambda place: place['position'][0] == 1.0)
    first = next_second()
    state.x = 5.0
    insist(lambda: client.tasks.cancel(EVIL, EVIL, request_id='cancel'))
    wait_for_record('tasks', lambda task: task.status == task.CANCELLED)
    wait_for_record('positions', lambda place: place['position'][0] == 5.0)
    second = next_second()
    state.on_duty = False
    answer(client.fleet.stop(timeout=0.5))
    wait_for_record('stops', lambda stop: stop['event'] == 'stopped')
    wait_for_record(
        'positions', lambda place: place['event'] == 'lost' and place['position'][0] > 4
    )
    return first, second, next_second()


@pytest.mark.soak
def test_history_page_shows_events_from_before_the_dashboard_started(
    processes: ProcessGroup,
) -> None:
    swarm = RobotProcesses(processes, 3, {'objects': True})
    swarm.start_all()
    with NodeProbe('/robot_1') as probe:
        client = SwarmClient(probe.node, robot='robot_1', discovery_timeout=WAIT_S)
        first, second, third = act_out(probe, client)
        client.close()
    swarm.kill(['robot_3'])

    served = Served(processes, None)
    with console_page(served.url, 'history') as page:
        events, details = page.locator('#history-events'), page.locator('#history-details')
        slider = page.locator('#history-time')

        def wait_for_text(where: Any, text: str) -> None:
            where.filter(has_text=text).wait_for()

        def slide_to(time_s: int) -> None:
            slider.fill(str(time_s))
            page.wait_for_selector('#history-banner:has-text("The past"):not(:has-text("Reading"))')

        page.select_option('#history-robot', 'robot_1')
        wait_for_text(page.locator('#history-streams'), 'Robotrobot_1')
        for text in (f'task {EVIL} cancelled', 'decision mode decided', 'appeared', 'stopped'):
            wait_for_text(events, text)

        slide_to(first)
        for text in ('robot_1 at 1.0, 2.0 m', '1 object recorded', '1 unfinished task'):
            wait_for_text(details, text)
        wait_for_text(details, 'robot_3: its positions cannot be read')
        page.get_by_role('button', name='List', exact=True).click()
        wait_for_text(page.locator('.map-list'), EVIL)
        assert_accessible(page)
        page.get_by_role('button', name='List', exact=True).click()
        keep_screenshot(page, 'history')

        slider.focus()
        for _ in range(second - first):
            page.keyboard.press('ArrowRight')
        wait_for_text(details, 'robot_1 at 5.0, 2.0 m')
        wait_for_text(details, '0 unfinished tasks')
        # The end of the slider is now, so it must lie beyond the last time.
        page.wait_for_function(
            'time => document.getElementById("history-time").max > time', arg=third
        )
        slide_to(third)
        wait_for_text(details, 'no position is known')
        wait_for_text(details, 'last known at 5.0, 2.0 m')

        page.set_viewport_size(PHONE)
        keep_screenshot(page, 'history_phone')
        page.get_by_role('button', name='Back to now').click()
        page.wait_for_selector('.history-frame:not(.history-past)')

        page.select_option('#history-stream', 'tasks')
        page.fill('#history-search', 'cancelled')
        wait_for_text(events, 'Page 1: 1 event of')
        events.get_by_role('link', name=EVIL).click()
        page.wait_for_selector('.detail-task')
        assert not page.locator('img[src="x"]').count()

        for query, cause in (
            ('events?streams=audit', 'not listed'),
            ('events?before=tasks:-1', 'STREAM:OFFSET'),
            ('map?time=nan', 'seconds since 1970'),
        ):
            response = page.request.get(f'{served.url}/api/history/{query}')
            assert response.status == 400 and cause in response.json()['error']
