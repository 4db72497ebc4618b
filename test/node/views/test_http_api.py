"""The operations of /v1/ on one robot with a site, through `swarm dashboard`."""

from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
import subprocess
import sys
import threading
from urllib.parse import quote

import pytest
from swarm_testing.dashboard import Served
from swarm_testing.depot import MAP
from swarm_testing.http_api import POINT, Api, instant_workers, ok, problem
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.msg import Belief
from swarm_consensus.views.http.api import OPERATIONS

SWARM = f"""
swarm: api
robots: 1
site:
  map: {MAP}
  robot_radius: 0.2
  locations: {{inbound: [2.5, 2.0], outbound: [11.5, 6.0]}}
consensus:
  tasks_duty: 10 min
  tasks_silence: 10 min
  mission_lease: 10 min
  missions: [swarm_testing.depot:room_service]
subjects:
  sign: {{labels: [stop, go], quorum: all, evidence_age_max: 0}}
  weather: {{labels: [stop, go], level: fused, quorum: all, evidence_age_max: 0}}
roles:
  kitchen: ["add_task:kitchen"]
"""


@pytest.fixture(scope='module')
def directory(tmp_path_factory):
    return tmp_path_factory.mktemp('api')


@pytest.fixture(scope='module')
def api(directory):
    """The API with the token of an operator. The files `orders` and `kitchen` have two more."""
    with shared_processes(directory) as group:
        RobotProcesses.from_text(group, directory, SWARM).start_all()
        tokens = [f'--role-token={role}:{directory / role}' for role in ('orders', 'kitchen')]
        server = Served(
            group, directory / 'token', str(directory / 'swarm.yaml'), *tokens, patient=True
        )
        with Api(server.url, server.token) as client:
            client.wait_until_ready()
            yield client
        assert server.process.interrupt() == 0
        assert 'Traceback' not in server.process.output


def as_role(api, directory, role):
    return Api(api.url, (directory / role).read_text().strip())


def test_task_is_read_back_at_once_with_all_its_fields(api, directory):
    given = {
        'work': 2.0,
        'worth': 3.0,
        'payload': 4.0,
        'capabilities': ['arm'],
        'robot': 'robot_1',
        'priority': 5,
        'confirm_pickup': True,
        'confirm_timeout': 60.0,
        'attempts_max': 7,
        'data': '{"sku": "ü"}',
    }
    body = {**given, 'at': 'inbound', 'to': {'x': 3, 'y': 4}, 'deadline_in': 9000}
    name = 'wms/{ü} 50%'
    path = f'tasks/{quote(name, safe="")}'
    first = api.put(path, json=body)
    task = as_role(api, directory, 'orders').read(path)
    assert {field: task[field] for field in given} == given
    assert (task['name'], task['at']['location'], task['to']['y']) == (name, 'inbound', 4)
    assert 8000 < task['deadline_in'] <= 9000 and task['why'] and not task['may_be_stale']
    assert Api(api.url).read(path)['data'] is None
    again = api.put(path, json=body)
    assert (first.status_code, again.status_code, first.json()) == (201, 200, again.json())
    assert problem(api.put(path, json={**body, 'work': 3})) == '409 name-in-use'
    assert not api.read(path, wait=0.3)['ended']
    api.change(f'{path}/cancel')
    assert problem(api.post(f'{path}/cancel')) == '409 wrong-state'


def test_order_with_absolute_times_can_be_repeated_after_its_deadline(api):
    def put(name, **times):
        texts = {field: time.isoformat() for field, time in times.items()}
        return api.put(f'tasks/{name}', json={'at': POINT, 'capabilities': ['crane'], **texts})

    now = datetime.now(UTC)
    assert put('later', opens_at=now + timedelta(hours=1)).status_code == 201
    assert 3500 < api.read('tasks/later')['opens_in'] <= 3600
    api.change('tasks/later/cancel')
    deadline = datetime.now(UTC) + timedelta(seconds=3)
    assert put('urgent', deadline_at=deadline).status_code == 201
    assert api.read('tasks/urgent', wait=30)['status'] == 'EXPIRED'
    wait_until(lambda: datetime.now(UTC) > deadline)
    elsewhere = deadline.astimezone(timezone(timedelta(hours=-7)))
    assert put('urgent', deadline_at=elsewhere).status_code == 200
    assert problem(put('missed', deadline_at=deadline)) == '422 refused'
    without_offset = put('missed', opens_at=now.replace(tzinfo=None)).json()
    assert without_offset['code'] == 'invalid-request'
    assert 'timezone' in without_offset['detail'] and 'opens_at' in without_offset['detail']


def test_released_routes_find_work_that_was_just_added(api):
    def released(kind, name):
        return api.get(f'{api.url}/api/{kind}', params={'name': name}).status_code

    wait_until(lambda: released('task', 'none') == released('mission', 'none') == 404)
    for name in ('new_1', 'new_2', 'new_3'):
        ok(api.put(f'tasks/{name}', json={'at': POINT, 'capabilities': ['crane']}))
        assert released('task', name) == 200
        ok(api.put(f'missions/{name}', json={'code': 'room_service'}))
        assert released('mission', name) == 200
    for path in ('tasks', 'missions'):
        page = api.read(path, prefix='new_', after='new_1', limit=1)
        assert ([each['name'] for each in page['items']], page['more']) == (['new_2'], True)


def test_transports_are_confirmed_and_resolved_by_their_events(api):
    def deliver(name, verb, **body):
        events = api.events()
        assert next(events)['event'] == 'current'
        ok(
            api.put(
                f'tasks/{name}', json={'at': 'inbound', 'to': 'outbound', 'confirm_dropoff': True}
            )
        )
        next(each for each in events if each['data'].get('awaits') == ['dropoff'])
        robot = api.read('robots/robot_1')
        assert (robot['activity'], robot['task']) == ('awaits_confirmation', name)
        wait_until(lambda: api.read('robots')['items'][0]['battery'] == 0.8)
        assert (
            problem(api.post(f'tasks/{name}/confirm', json={'step': 'pickup'})) == '409 wrong-state'
        )
        threading.Timer(0.5, lambda: api.change(f'tasks/{name}/{verb}', **body)).start()
        return api.read(f'tasks/{name}', wait=300)['load']

    with instant_workers(['robot_1']):
        assert deliver('tray', 'confirm', step='dropoff') == 'DELIVERED'
        assert deliver('box', 'resolve', load='GIVE_UP') == 'ABANDONED'


def test_mission_gets_a_repeated_signal_once(api):
    ok(api.put('missions/lunch', json={'code': 'room_service', 'input': 'outbound'}))
    wait_until(lambda: api.read('missions/lunch')['awaits'] == ['ready'])
    assert 'does not wait' in api.change('missions/lunch/signals/other')['warning']
    for _ in range(2):
        ok(api.post('missions/lunch/signals/ready', headers={'Idempotency-Key': 'bell'}))
        assert api.read('missions/lunch', wait=300)['result'] == 11.5
    assert problem(api.post('missions/lunch/signals/ready')) == '409 wrong-state'
    ok(api.put('missions/typo', json={'code': 'room_servise'}))
    assert 'room_service' in api.read('missions/typo')['reason']
    api.change('missions/typo/cancel')
    assert api.read('missions/typo')['cancel_requested']


def test_controls_and_locations_show_in_the_next_read(api):
    def x_of_ward():
        return [each['x'] for each in api.read('locations')['items'] if each['name'] == 'ward']

    api.change('locations/ward', x=3, y=4)
    assert problem(api.post('locations/ward', json=POINT)) == '409 wrong-state'
    api.change('locations/ward/move', x=4, y=4)
    assert x_of_ward() == [4]
    api.change('robots/robot_1/go-to', at='ward')
    assert api.read('robots/robot_1')['order'] == 'go_to'
    api.change('robots/robot_1/out-of-service')
    assert api.read('robots/robot_1')['order'] == 'out_of_service'
    api.change('robots/robot_1/in-service')
    assert 'no charger' in api.post('robots/robot_1/charge').json()['detail']
    ok(api.put('tasks/at_ward', json={'at': 'ward', 'capabilities': ['crane']}))
    assert problem(api.delete('locations/ward')) == '409 wrong-state'
    ok(api.delete('locations/ward?force=true'))
    assert x_of_ward() == []
    api.change('fleet/park', reason='drill')
    assert api.read('fleet')['parked_reason'] == 'drill'
    api.change('fleet/park/release')
    assert not api.read('fleet')['parked']


def test_finding_is_listed_until_it_is_acknowledged(api):
    def failures():
        return [each for each in api.read('findings')['items'] if each['code'] == 'mission-failed']

    ok(api.put('missions/lost', json={'code': 'room_service', 'input': 'nowhere'}))
    api.change('missions/lost/signals/ready')
    wait_until(failures)
    api.change('findings/mission-failed/acknowledge', event=failures()[0]['event'])
    wait_until(lambda: not failures())


@pytest.mark.parametrize(('subject', 'level'), [('sign', 'committed'), ('weather', 'fused')])
def test_decision_has_its_level_and_evidence(api, subject, level):
    with NodeProbe('/') as probe:
        publisher = probe.publisher(Belief, '/robot_1/belief')
        belief = Belief(
            robot='robot_1', subject=subject, labels=['stop', 'go'], log_likelihood=[-9.0, 0.0]
        )

        def decided():
            belief.sequence += 1
            belief.header.stamp = probe.node.get_clock().now().to_msg()
            publisher.publish(belief)
            return api.get(f'decisions/{subject}').is_success

        wait_until(decided)
    decision = api.read(f'decisions/{subject}')
    assert (decision['level'], decision['may_be_stale']) == (level, level == 'fused')
    assert [(x['robot'], x['label']) for x in decision['evidence']['beliefs']] == [
        ('robot_1', 'go')
    ]


def test_proposal_has_a_precondition(api):
    body = {'choice': 'night', 'value': 'AP8=', 'expected_revision': 0}
    assert api.change('decisions/mode', **body)['revision'] == 1
    assert problem(api.post('decisions/mode', json=body)) == '409 wrong-state'
    assert api.read('decisions/mode')['value'] == 'AP8='


def test_order_system_can_stop_the_fleet_but_not_release_it(api, directory):
    orders = as_role(api, directory, 'orders')
    stop = orders.change('fleet/stop')
    assert (stop['at_rest'], stop['not_at_rest']) == (False, ['robot_1'])
    assert (
        problem(orders.post('fleet/stop/release', json={'stops': stop['stops']})) == '403 forbidden'
    )
    assert orders.post(f'{api.url}/api/token').status_code == 401
    assert orders.read('fleet/stop')['stops'] == stop['stops']
    second = api.change('fleet/stop')
    assert second['other_stops'] == stop['stops']
    api.change('fleet/stop/release', stops=second['stops'])
    assert orders.read('fleet/stop')['stops'] == stop['stops']
    api.change('fleet/stop/release', stops=stop['stops'])
    assert orders.read('fleet/stop')['stops'] == []


def test_role_of_swarm_yaml_limits_the_names(api, directory):
    kitchen = as_role(api, directory, 'kitchen')
    body = {'at': POINT, 'capabilities': ['crane']}
    ok(kitchen.put('tasks/kitchen%2F1', json=body))
    assert problem(kitchen.put('tasks/laundry%2F1', json=body)) == '403 forbidden'


def test_refusals_have_a_true_status(api):
    for body in (
        {},
        {'at': 'inbund'},
        {'at': POINT, 'robot': 'r'},
        {'at': POINT, 'data': 'x' * 50_000},
    ):
        assert problem(api.put('tasks/bad', json=body)) == '422 refused'
    assert 'inbound' in api.put('tasks/bad', json={'at': 'inbund'}).json()['detail']
    assert problem(api.get('tasks/bad')) == problem(api.post('tasks/bad/cancel')) == '404 not-found'
    assert problem(api.get('tasks/bad?stale=true')) == '503 unavailable'


def test_deeply_nested_input_harms_neither_the_server_nor_the_robot(api):
    headers = {'Content-Type': 'application/json', 'Idempotency-Key': 'deep'}
    for depth in (50, *range(900, 1000, 3), 20_000):
        nested = '[' * depth + ']' * depth
        body = f'{{"code": "room_service", "input": {nested}}}'
        assert api.put(f'missions/deep_{depth}', content=body, headers=headers).status_code < 500
        body = f'{{"payload": {nested}}}'
        assert (
            api.post('missions/deep_50/signals/ready', content=body, headers=headers).status_code
            < 500
        )


# Keep this test last: it stops and parks the fleet.
@pytest.mark.soak
def test_schemathesis_finds_no_error_and_no_response_that_differs_from_the_document(api, tmp_path):
    (tmp_path / 'schemathesis.toml').write_text("""
        [parameters]
        "query.wait" = 0
        "query.duration" = 0.05
        [checks]
        # A valid body may name an unknown location.
        positive_data_acceptance.enabled = false
        not_a_server_error.expected-statuses = ["2xx", "4xx", "503"]
    """)
    command = [
        Path(sys.executable).with_name('schemathesis'),
        'run',
        f'{api.url}/v1/openapi.json',
        f'--url={api.url}',
        f'--header=Authorization: Bearer {api.token}',
        '--phases=coverage,fuzzing',
        '--max-examples=10',
        '--seed=1',
        '--suppress-health-check=all',
        f'--request-timeout={WAIT_S}',
        # It sends wrong tokens, and each of those is answered late.
        '--exclude-checks=ignored_auth',
    ]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    assert f'Tested: {len(OPERATIONS)}' in done.stdout
