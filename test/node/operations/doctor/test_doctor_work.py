"""The doctor and the dashboard show failed work of real robots, and acknowledging clears it."""

import pytest
from swarm_testing import doctor_swarm_verdicts as verdicts
from swarm_testing.browser import console_page
from swarm_testing.commands import swarm
from swarm_testing.dashboard import Served
from swarm_testing.patience import WAIT_S

ROBOT = ('--robot', 'robot_1', '--timeout', str(WAIT_S))


@pytest.mark.soak
def test_an_expired_task_shows_until_it_is_acknowledged(fleet, processes, tmp_path):
    fleet.write(2)
    fleet.start(1, 2)
    fleet.wait()
    assert swarm('tasks', 'add', 'first', '0', '0', '--closes-in', '0.1', *ROBOT)[0] == 0
    fleet.expect(verdicts.expired_task)
    assert swarm('acknowledge', 'typo', *ROBOT)[0] == 1
    assert swarm('acknowledge', 'tasks-failed', *ROBOT)[0] == 0
    fleet.expect(verdicts.acknowledged_task)

    served = Served(processes, tmp_path / 'token')
    assert swarm('tasks', 'add', 'second', '0', '0', '--closes-in', '0.1', *ROBOT)[0] == 0
    with console_page(served.url, token=served.token) as page:
        page.wait_for_selector('#findings li:has-text("\'second\' expired")')
        page.wait_for_selector('#headline.warn')
        page.click('#findings button:has-text("Acknowledge")')
        page.wait_for_selector('#headline.good')
