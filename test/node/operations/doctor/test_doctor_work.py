"""The doctor and the dashboard show failed work of real robots, and acknowledging clears it."""

from swarm_testing.browser import console_page
from swarm_testing.commands import swarm
from swarm_testing.dashboard import Served
from swarm_testing.doctor_fleet import Fleet, until
from swarm_testing.patience import WAIT_S

ROBOT = ('--robot', 'robot_1', '--timeout', str(WAIT_S))


def test_an_expired_task_shows_until_it_is_acknowledged(processes, tmp_path):
    fleet = Fleet(processes, tmp_path)
    fleet.write(2)
    fleet.start(1, 2)
    fleet.wait()
    assert swarm('tasks', 'add', 'first', '0', '0', '--closes-in', '0.1', *ROBOT)[0] == 0
    assert "'first' expired" in fleet.only('tasks-failed').text
    assert swarm('acknowledge', 'typo', *ROBOT)[0] == 1
    assert swarm('acknowledge', 'tasks-failed', *ROBOT)[0] == 0
    until(lambda result: len(result.heard) == 2 and not result.findings, fleet.file)

    served = Served(processes, tmp_path / 'token')
    assert swarm('tasks', 'add', 'second', '0', '0', '--closes-in', '0.1', *ROBOT)[0] == 0
    with console_page(served.url, token=served.token) as page:
        page.wait_for_selector('#findings li:has-text("\'second\' expired")')
        page.wait_for_selector('#headline.warn')
        page.click('#findings button:has-text("Acknowledge")')
        page.wait_for_selector('#headline.good')
