"""Yesterday is on record: real robots, through a restart and a lost robot."""

import csv
from datetime import datetime
import io
import time

import httpx
import pytest
from swarm_testing.dashboard import Served
from swarm_testing.http_api import POINT, Api, instant_workers, problem
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import run_command

SWARM = """
swarm: record
consensus: {election_ticks: 100, tasks_duty: 10 min, tasks_silence: 10 min}
robots: 3
"""
DONE = [f'order_{number:02}' for number in range(20)]
FORMULA = '=HYPERLINK("x")'


def rows_of(text):
    return list(csv.DictReader(io.StringIO(text.removeprefix('\ufeff'), newline='')))


def page(server, path):
    return httpx.get(f'{server.url}/api/{path}', trust_env=False, timeout=60).json()


def work_a_shift(api):
    wait_until(lambda: api.put('tasks/dropped', json={'at': POINT, 'robot': 'robot_3'}).is_success)
    api.change('tasks/dropped/cancel', reason=FORMULA)
    api.put('tasks/late', json={'at': POINT, 'capabilities': ['crane'], 'deadline_in': 1})
    with instant_workers(['robot_1', 'robot_2']):
        for name in DONE:
            api.put(f'tasks/{name}', json={'at': POINT, 'to': {'x': 3.0, 'y': 2.0}})
        wait_until(lambda: not api.read('tasks')['items'])
    api.change('fleet/park', reason='fire drill')
    api.change('fleet/park/release')
    api.change('fleet/stop/release', stops=api.change('fleet/stop')['stops'])


@pytest.mark.soak
def test_export_lists_each_order_once_and_agrees_with_the_shift(processes, tmp_path):
    began_s = time.time()
    swarm = RobotProcesses.from_text(processes, tmp_path, SWARM)
    swarm.start_all()
    server = Served(processes, tmp_path / 'token', patient=True)
    api = Api(server.url, server.token)
    swarm.wait_for_quorum()
    work_a_shift(api)
    wait_until(lambda: all(row['asked_by'] for row in api.read('history', kind='order')['items']))
    before = api.read('history', kind='order')['items']
    assert before[0]['asked_by'] == 'operator'

    swarm.kill(swarm.names)
    assert server.process.interrupt() == 0
    # robot_1 is lost.
    swarm.start_all(['robot_2', 'robot_3'])
    swarm.wait_for_quorum()
    server = Served(processes, tmp_path / 'token', patient=True)
    api = Api(server.url, server.token)
    api.wait_until_ready()
    run_command(f'swarm history --since 1h --csv {tmp_path}/shift.csv')
    assert (tmp_path / 'shift.csv').stat().st_mode & 0o777 == 0o600
    rows = rows_of((tmp_path / 'shift.csv').read_bytes().decode())

    orders = [row for row in rows if row['kind'] == 'order']
    expected = {**dict.fromkeys(DONE, 'DONE'), 'dropped': 'CANCELLED', 'late': 'EXPIRED'}
    assert sorted((row['name'], row['status']) for row in orders) == sorted(expected.items())
    for row in (each for each in orders if each['status'] == 'DONE'):
        assert row['ordered_at'] <= row['started_at'] <= row['ended_at']
        assert datetime.fromisoformat(row['ordered_at']).timestamp() > began_s - 1
        assert row['robots'] in ('robot_1', 'robot_2') and row['to'] == '(3.0, 2.0)'
        assert row['asked_by'] == 'operator' and not row['late']
    assert {(row['kind'], row['status'], row['reason']) for row in rows} >= {
        ('control', 'CANCEL_TASK', f"'{FORMULA}"),
        ('control', 'PARK_ALL', 'fire drill'),
        ('stop', 'STOPPED', ''),
        ('stop', 'RELEASED', ''),
    }

    totals = {'done': 20, 'failed': 0, 'cancelled': 1, 'expired': 1}
    assert wait_until(lambda: api.read('history')['totals']) == totals
    assert page(server, 'shift')['total']['orders'] == totals
    assert rows_of(api.get('history.csv', params={'kind': 'order'}).text) == orders
    task = api.read('tasks/order_07')
    assert task['ordered_at'] <= task['started_at'] <= task['ended_at']
    assert all(event['time'] for event in api.read('changes', after='0')['items'][1:])

    assert api.read('history', since=began_s - 100, until=began_s - 20)['items'] == []
    assert 'order_07' not in run_command('swarm history --date yesterday --text fire')
    assert problem(api.get('history', params={'since': 'noon'})) == '400 invalid-request'
    assert 'File exists' in run_command(f'swarm history --csv {tmp_path}/shift.csv', 1)
