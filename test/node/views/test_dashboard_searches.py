"""Searches and questions in the dashboard, in a real browser."""

import pytest
from swarm_testing.browser import PHONE, assert_accessible, console_page, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.doctor_fleet import Fleet
from swarm_testing.simulations.search import Searchers, scripted

from swarm_consensus.cli._support.simulation_dashboard import fleet_survey, watched_simulation

# Stands in for the scouts: the leader proposes a search and two questions, the first with images.
SCOUTS = f"""
import io
from PIL import Image
from swarm_consensus.features.fleet.search.protocol import operations as op, rows
from swarm_consensus.features.fleet.search.runtime import SearchFeature

def operations():
    things = [rows.SeenObject(f'object_{{x}}', {EVIL!r}, 0.6, x, 1.0, 0.0) for x in (1.0, 2.0)]
    yield op.StartSearch('s', '', '', rows.SearchGrid(0.0, 0.0, 0.5, 8, 3), b'\\xff' * 3, 10**7)
    yield op.ReportFloor(1, 'robot_1', ((0, 16),), False, rows.FoundObjects(tuple(things), 2))
    yield op.EndSearch('s', rows.SearchPhase.TIMED_OUT)
    for number, about in enumerate(things, 2):
        yield op.OpenQuestion(about, rows.Viewpoint('a', 0, rows.TaskPlace(0.0, 0.0, 0.0)), 10**7)
        yield op.SettleQuestion(number, 1, rows.QuestionPhase.ASKING, about, 'the robots disagree')
    for robot, colour in ('robot_1', 'red'), ('robot_2', 'blue'):
        Image.new('RGB', (160, 120), colour).save(jpeg := io.BytesIO(), 'JPEG')
        yield rows.QuestionImage(2, robot, jpeg.getvalue())

pending = operations()
SearchFeature._overdue = lambda self: pending
"""
# Returns whether only the upper left quarter of the map has searched floor.
SEARCHED = """() => {
  const pen = new OffscreenCanvas(200, 200).getContext('2d');
  pen.drawImage(document.querySelector('.map-canvas'), 0, 0, 200, 200);
  const counts = [[0, 0], [100, 0], [0, 100], [100, 100]].map(([x, y]) => (
    pen.getImageData(x, y, 100, 100).data.filter((green, at, all) => at % 4 === 1
      && green > all[at - 1] + 30 && green > all[at + 1] + 30 && all[at + 2] > 40).length));
  return counts.every((count, at) => (count > 200) === (at === 0));
}"""


@pytest.mark.soak
def test_operator_sees_the_images_and_answers(processes, tmp_path):
    fleet = Fleet(processes, tmp_path)
    fleet.write(1)
    fleet.start(1, patch=SCOUTS)
    served = Served(processes, tmp_path / 'token', patient=True)
    with console_page(served.url, 'searches') as page:
        for text in ('66 % of 6 m² seen', '2.00 m² at', 'had no scan', '60 %', EVIL):
            page.wait_for_selector(f'.card:has-text("{text}")')
        page.click('#page a:text-is("question_2")')
        page.wait_for_selector('#sheet :text("they need the token")')
        assert page.is_disabled('button:text-is("Answer")')
        images = f'{served.url}/api/search/images?question=question_2'
        assert page.request.get(images).status == 401
        answer, given = f'{served.url}/v1/questions/question_2/answer', {'operator': 'Ada'}
        assert page.request.post(answer, data={**given, 'label': 'a'}).status == 401
        assert page.request.post(answer, data=given, headers=served.headers).status == 400

        page.fill('#token', served.token)
        page.press('#token', 'Enter')
        for robot in ('robot_1', 'robot_2'):
            page.wait_for_selector(f'canvas[aria-label="Image of {robot}"]')
        assert_accessible(page)
        keep_screenshot(page, 'searches')
        page.fill('[name=label]', 'crate')
        page.fill('[name=operator]', 'Ada')
        page.click('button:text-is("Answer")')
        page.wait_for_selector('#sheet :text("The answer is recorded")')
        page.wait_for_selector('td:text-is("Ada: crate")')
        page.wait_for_selector('#sheet canvas', state='detached')

        page.click('#page a:text-is("question_3")')
        page.wait_for_selector('#sheet h2:text-is("question_3")')
        page.check('#sheet [type=checkbox]')
        page.click('button:text-is("Answer")')
        page.wait_for_selector('td:text-is("Ada: nothing there")')

        page.route('**/api/searches', lambda route: route.abort())
        page.wait_for_selector('.page-searches > .stack > .notice')
        assert page.is_visible('.card:has-text("66 %")')


@pytest.mark.soak
def test_map_draws_the_search_of_an_in_process_swarm(tmp_path):
    searchers = Searchers(tmp_path, scripted((3.0, 9.0, lambda _: {'crate': 0.95})))
    with watched_simulation(searchers.simulation, 0, 1e6, fleet_survey(searchers.fleet)) as address:
        searchers.start(label='crate', area=(0.0, 6.5, 5.5, 12.0))
        searchers.until(lambda: searchers.listing().searches[0].share > 0.4)
        # The page is grey without a recent status.
        status = searchers.simulation.status('robot_1')
        searchers.until(lambda: searchers.simulation.status('robot_1') is not status)
        with console_page(address.rstrip('/')) as page:
            page.wait_for_selector('.map-legend:has-text("Searched floor"):has-text("not seen")')
            page.wait_for_selector('.map-notes:has-text("search_1 for crate")')
            page.wait_for_function(SEARCHED)
            keep_screenshot(page, 'searches_map')
            page.set_viewport_size(PHONE)
            page.click('#tabs a:text-is("Searches")')
            page.wait_for_selector('.card:has-text("search_1 for crate")')
            assert page.evaluate('document.documentElement.scrollWidth') == PHONE['width']
            keep_screenshot(page, 'searches_phone')
