"""An operator's day in a real browser, with three simulated robots and their real nodes."""

import os
import signal
import sys

import pytest
from swarm_testing.browser import PHONE, SIZE, assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import Served
from swarm_testing.gazebo import pids

SWARM = """
swarm: hotel
storage: {{folder: state}}
network: {{transport: udp}}
robots: 3
worker: nav2
site:
  map: {map}
  robot_radius: 0.2
  right_of_way: true
  locations: {{kitchen: [2.5, 4.0]}}
consensus: {{tasks_duty: 15}}
simulation:
  {{starts: [3.5, 4.0, 3.14, 1.0, 1.0, 0, 1.0, 7.0, 0], camera_rate: 0,
    scan_rate: 2, clock_rate: 20}}
"""
SWARM_ITEM = "store.collection('swarm').get('')"
BEYOND_THE_EDGE = """() => [...document.querySelectorAll('button')].filter((each) => {
  const box = each.getBoundingClientRect();
  return box.width && (box.left < 0 || box.right > innerWidth);
}).map((each) => each.textContent)"""
# Paints robots that stand close together on a phone, and measures their labels.
LABELS_IN_A_CROWD = """async () => {
  const names = ['paint', 'scene', 'symbols', 'viewport', 'labels'];
  const modules = await Promise.all(names.map((name) => import(`/page/map_${name}.js`)));
  const { paint, buildScene, readTheme, Viewport, distanceTo } = Object.assign({}, ...modules);
  const view = Object.assign(new Viewport(), { width: 390, height: 400, scale: 25 });
  const poses = new Map([0, 1, 2, 3, 4, 5].map((at) => [`robot_${at}`, { x: at % 3, y: at % 2 }]));
  const pen = new OffscreenCanvas(view.width, view.height).getContext('2d');
  const theme = readTheme(document.querySelector('.map-stage'));
  const { items } = paint(pen, theme, view, buildScene({ poses }), { emphasized: [], covered: [] });
  return items.map((item) => ({
    own: distanceTo(item.label, item.at) - item.radius,
    others: items.filter((x) => x !== item).map((x) => distanceTo(item.label, x.at) - x.radius),
    line: item.label.hasLine,
  }));
}"""


def press(page, text, within='body'):
    page.locator(within).get_by_role('button', name=text, exact=True).click()


def sees(page, text, within):
    page.locator(within).get_by_text(text).first.wait_for()


def submit(page, warning='', **fields):
    """Send the open dialog until it closes, as an operator does after an unknown outcome."""
    for name, text in fields.items():
        page.fill(f'dialog [name={name}]', text)
    for _ in range(5):
        page.evaluate("document.querySelector('dialog form')?.requestSubmit()")
        page.wait_for_selector('dialog .busy', state='detached')
        if warning and warning in page.inner_text('dialog'):
            press(page, 'Close', 'dialog')
            page.wait_for_selector('dialog', state='detached')
        if not page.locator('dialog').count():
            return
        page.wait_for_timeout(2000)
    pytest.fail(page.inner_text('dialog'))


def look(page, name):
    for kind, size in (('phone', PHONE), ('desktop', SIZE)):
        page.set_viewport_size(size)
        page.wait_for_timeout(700)
        keep_screenshot(page, f'operator-{name}-{kind}')
        assert page.evaluate(BEYOND_THE_EDGE) == []


def kill_leader(run, page):
    """Kill the leader's consensus_node, and wait for the next leader; the node is restarted."""
    before = page.wait_for_function(f'() => {SWARM_ITEM}.leader && {SWARM_ITEM}').json_value()
    os.kill(pids(run, f'{before["leader"]}/consensus_node')[-1], signal.SIGKILL)
    page.wait_for_function(f'() => {SWARM_ITEM}.leader && {SWARM_ITEM}.term > {before["term"]}')


@pytest.mark.soak
def test_operator_runs_the_fleet_without_a_terminal(processes, tmp_path, repository):
    pytest.importorskip('mujoco')
    file = tmp_path / 'swarm.yaml'
    file.write_text(SWARM.format(map=repository / 'worlds' / 'two_rooms' / 'map.yaml'))
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim', str(file), '--ros']
    run = processes.start(command, 'swarm sim')
    served = Served(processes, tmp_path / 'token')
    with console_page(served.url, 'map', served.token) as page:
        page.evaluate("async () => { window.store = await import('/page/store.js'); }")
        page.locator('#robots li', has_text='idle').nth(2).wait_for()
        page.wait_for_function("() => store.collection('fleet').size")
        box = page.locator('.map-canvas').bounding_box()
        page.mouse.click(box['x'] + 0.8 * box['width'], box['y'] + 0.5 * box['height'])
        look(page, 'offer')
        press(page, 'Add a location here')
        submit(page, name='room 12')

        page.click('#tabs a:text("Tasks")')
        press(page, 'Add a task')
        page.check('dialog [name=confirm_pickup]')
        page.select_option('dialog [name=robot]', 'robot_1')
        look(page, 'order')
        submit(page, task='tray', at='kitchen', to='room 12', work='1')
        sees(page, 'waits for a person to confirm the pickup at kitchen', '#sheet')
        press(page, 'Close Esc')
        look(page, 'confirm')

        kill_leader(run, page)
        page.click('#tabs a:text("Map")')
        sees(page, 'waits for a confirmation of tray', '#robots')
        press(page, 'Confirm the pickup', '#waiting')
        submit(page)
        page.goto(f'{served.url}/#/map/task/tray')
        page.click('summary:text("Cancel this task")')
        sees(page, 'in about', '#sheet')
        press(page, 'Cancel task')
        sees(page, 'until you say where the load is', '#sheet')
        press(page, 'Close Esc')

        sees(page, 'needs a person for the load of tray', '#robots')
        sees(page, "task 'tray' needs a person", '#findings')
        look(page, 'load')
        press(page, 'Say where the load is', '#findings')
        page.select_option('dialog [name=load]', 'GIVE_UP')
        submit(page)
        page.locator('#robots [data-key=robot_1]', has_text='idle').wait_for()

        page.click('#robots a:text("robot_2")')
        press(page, 'Take out of service', '#sheet')
        submit(page, warning='no robot can take the vote of robot_2', why='worn wheel')
        sees(page, 'worn wheel; it is at a parking spot', '#sheet')
        page.wait_for_selector('#findings', state='hidden')
        look(page, 'robot')
        press(page, 'Close Esc')

        press(page, 'Park all')
        submit(page)
        sees(page, '3 of 3 robots parked', '#parking')
        look(page, 'parked')
        assert_accessible(page)
        labels = page.evaluate(LABELS_IN_A_CROWD)
        assert len(labels) == 6 and any(each['line'] for each in labels)
        for each in labels:
            assert min(each['others']) > (0 if each['line'] else each['own'])
        press(page, 'Release the robots', '#parking')
        submit(page)
        page.locator('#robots li', has_text='idle').nth(1).wait_for()
        sees(page, 'out of service', '#robots [data-key=robot_2]')
    assert run.interrupt() == 0
    assert 'Traceback' not in run.output
