"""Right of way on the dashboard's map: a real browser, two stations and a real robot."""

import os

import pytest
from swarm_testing.browser import assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.doctor_fleet import Fleet
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, write_keys_section
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.features.fleet.routes.messages import RoutePose
from swarm_consensus.features.fleet.routes.wire import QOS, pose_message

DENIED = """async () => {
    const { collection } = await import('/page/store.js');
    return collection('right_of_way').get('')?.denied.length;
}"""


def submit(page):
    """Send the dialog by keyboard; return whether it was applied. A retry keeps its request id."""
    page.press('dialog [type=submit]', 'Enter')
    page.wait_for_selector('dialog .busy', state='detached')
    return not page.is_visible('dialog')


@pytest.mark.soak
def test_operator_changes_the_floor_and_observer_only_sees_it(processes, tmp_path, repository):
    fleet, floor = Fleet(processes, tmp_path), repository / 'worlds' / 'two_rooms' / 'map.yaml'
    site = f'site: {{map: {floor}, right_of_way: true}}\nroute_driver: {{enabled: false}}\n'
    site += 'velocity_gate: {enabled: false}\n'
    network = f'link: private, domain_id: {os.environ["ROS_DOMAIN_ID"]}'
    fleet.write(1, site + write_keys_section(tmp_path, 'ward', ['robot_1']), network)
    fleet.start(1)
    operator, observer = (
        Served(processes, tmp_path / 'token', str(fleet.file), '--as', name)
        for name in (OPERATOR, OBSERVER)
    )
    with NodeProbe('/robot_1') as probe, console_page(operator.url, 'map', operator.token) as page:
        pose = pose_message(RoutePose((2.5, 2.0)))
        publisher = probe.publisher(type(pose), 'route_pose', QOS)
        poses = probe.node.create_timer(0.1, lambda: publisher.publish(pose))
        page.press('.map-tools >> text=List', 'Enter')
        probe.wait_for(lambda: 'Held floor ends' in page.inner_text('.map-list'))
        poses.cancel()
        page.wait_for_selector('.map-list button:text("Clear robot_1")')

        # The centre is free space once the view has been fitted to the floor plan.
        close = page.locator('.map-offer >> text=Close an area here')
        probe.wait_for(lambda: page.press('.map-canvas', 'Enter') or close.is_visible())
        close.press('Enter')
        page.fill('dialog [name=area]', 'spill')
        page.fill('dialog [name=why]', EVIL)
        probe.wait_for(lambda: submit(page))
        page.wait_for_selector('.map-list button:text("Reopen spill")')
        offer = page.locator('.map-offer')
        probe.wait_for(lambda: page.press('.map-canvas', 'Enter') or EVIL in offer.text_content())
        assert 'Reopen spill' in offer.text_content()
        page.wait_for_selector('.map-legend :text("Closed floor")')
        assert_accessible(page)
        keep_screenshot(page, 'map-routes')

        page.goto(f'{observer.url}/#token={observer.token}')
        page.press('.map-tools >> text=List', 'Enter')
        page.wait_for_selector('.map-list :text("spill")')
        # The station reports its rights once a second.
        probe.wait_for(lambda: page.evaluate(DENIED))
        page.wait_for_selector('text=Forget token')
        page.wait_for_selector('.map-list button', state='detached')
        refused = page.request.delete(f'{observer.url}/v1/areas/spill', headers=observer.headers)
        assert refused.status == 403 and 'close_area' in refused.text()

        page.goto(f'{operator.url}/#/map')
        page.press('.map-tools >> text=List', 'Enter')
        for action in ('Reopen spill', 'Clear robot_1'):
            page.press(f'.map-list button:text("{action}")', 'Enter')
            assert not page.eval_on_selector('dialog form', 'form => form.checkValidity()')
            page.keyboard.press('Space')
            probe.wait_for(lambda: submit(page))
            page.wait_for_selector(f'.map-list button:text("{action}")', state='detached')

        fleet.nodes['robot_1/consensus_node'].interrupt()
        page.wait_for_selector('.map-warnings :text("may be out of date")')
