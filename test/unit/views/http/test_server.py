"""The checks that the API makes before it asks a robot, on a real server without a swarm."""

from contextlib import closing, contextmanager
import gzip
import socket

from openapi_spec_validator import validate
import pytest
from swarm_testing.http_api import Api, problem
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until

from swarm_consensus.core.base.reasons import (
    DUPLICATE_LOCATION,
    EXPIRED,
    RETRY_REJECTED,
    TOO_MANY_PROPOSALS,
    TOO_MANY_WAIT,
)
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.keys.rights import RIGHTS
from swarm_consensus.features.fleet.controls.client import ControlOutcome
from swarm_consensus.features.fleet.dispatch.documents import (
    Coordinates,
    EventPage,
    NewTask,
    WorkEvent,
)
from swarm_consensus.views.http import limits, operation
from swarm_consensus.views.http.api import OPERATIONS, PAGE_HEADER
from swarm_consensus.views.http.backend import SwarmBackend
from swarm_consensus.views.http.lenient_json import decode_body
from swarm_consensus.views.http.problems import ProblemCode, problem_of
from swarm_consensus.views.http.resources.work import SignalInput
from swarm_consensus.views.http.settings import HttpSettings
from swarm_consensus.views.live import serving
from swarm_consensus.views.live.access import Access, RoleToken
from swarm_consensus.views.live.server import Dashboard, Settings
from swarm_consensus.views.picture import Picture

TOKEN = 'the token of an operator'
NO_RIGHTS = RoleToken('a token without rights', 'none', ())
KITCHEN = RoleToken('the token of the kitchen', 'kitchen', ('read_tasks', 'add_task:kitchen'))
STREAM = {'Accept': 'text/event-stream'}
JSON = {'Content-Type': 'application/json'}


class NoSwarm:
    def look(self):
        return Picture().look(0)

    def namespace_of(self, robot):
        return ''


@contextmanager
def server(**settings):
    access = Access(TOKEN, [NO_RIGHTS, KITCHEN])
    dashboard = Dashboard(NoSwarm(), access, Settings(page=False, http=HttpSettings(**settings)))
    with serving.served_in_thread(dashboard.app(), '127.0.0.1', 0) as url:
        with Api(url.rstrip('/'), TOKEN) as client:
            yield client


@pytest.fixture(scope='module')
def api():
    with server() as client:
        yield client


def connect(api, head=''):
    """Open a connection, and send the head of a request whose body never comes."""
    connection = socket.create_connection(('127.0.0.1', api.base_url.port), WAIT_S)
    if head:
        lines = [f'{head} HTTP/1.1', 'Host: localhost', f'Authorization: Bearer {TOKEN}']
        lines += ['Content-Type: application/json', 'Content-Length: 9', '', '']
        connection.sendall('\r\n'.join(lines).encode())
    return connection


def test_document_is_valid_and_the_manual_has_its_paths_and_codes(api, repository):
    document = api.read('openapi.json')
    validate(document)
    manual = (repository / 'docs' / 'http.md').read_text()
    assert [code.text for code in ProblemCode if f'`{code.text}`' not in manual] == []
    assert [
        x for x in document['paths'] if x.split('/')[-1].strip('{}') not in manual.lower()
    ] == []


def test_every_operation_needs_a_token_and_a_right_that_exists(api):
    with Api(api.url) as anonymous, Api(api.url, NO_RIGHTS.secret) as powerless:
        for each in OPERATIONS:
            assert each.rights and all(rule.partition(':')[0] in RIGHTS for rule in each.rights)
            url = api.url + each.path
            assert problem(anonymous.request(each.method, url)) == '401 unauthorized'
            expected = (503,) if each.rights == ('stop_robots',) else (400, 403)
            assert powerless.request(each.method, url).status_code in expected
    assert problem(Api(api.url, 'wrong').get('tasks')) == '401 unauthorized'


@pytest.mark.parametrize(
    'body',
    [
        b'{',
        b'[]',
        b'{"att": "a"}',
        b'{"att": null}',
        b'{"at": {"x": null, "y": 1}}',
        b'{"priority": 2.5}',
        b'{"priority": 1e300}',
        b'{"work": -1}',
        b'{"work": NaN}',
        b'{"at": "\xff"}',
        b'{"at": "\\u0000"}',
        b'{"at": "\\ud800"}',
    ],
)
def test_invalid_body_is_400(api, body):
    assert problem(api.put('tasks/a', content=body, headers=JSON)) == '400 invalid-request'


@pytest.mark.parametrize(
    'path',
    [
        'tasks?limit=0',
        'tasks?limt=1',
        'tasks/a?wait=nan',
        'tasks/a?name=b',
        'tasks/-?name=a&name=b',
        'tasks/-?name=',
        'tasks/%00',
        'events?after=x',
    ],
)
def test_invalid_parameter_is_400(api, path):
    assert problem(api.get(path)) == '400 invalid-request'


def test_errors_of_the_protocol_are_problems_too(api):
    assert problem(api.get('tasks/a/b')) == '404 unknown-path'
    assert problem(api.delete('tasks/a')) == '405 method-not-allowed'
    assert problem(api.put('tasks/a', content='{}')) == '415 not-json'
    assert problem(api.get('tasks', headers={'Origin': 'http://other.example'})) == '403 forbidden'
    assert problem(api.get('findings')) == problem(api.get('tasks')) == '503 unavailable'
    assert api.get(f'{api.url}/api/tasks').status_code == 404


def test_large_body_is_refused_however_it_is_sent(api):
    large = b' ' * 10 * limits.BODY_BYTES_MAX
    packed = JSON | {'Content-Encoding': 'gzip'}
    for content, headers in ((large, JSON), (iter([large]), JSON), (gzip.compress(large), packed)):
        assert problem(api.put('tasks/a', content=content, headers=headers)) == '413 too-large'


def test_body_that_never_comes_times_out(api, monkeypatch):
    monkeypatch.setattr(operation, 'TRANSFER_S', 0.05)
    with connect(api, 'PUT /v1/tasks/a') as connection:
        assert b' 408 ' in connection.recv(100)


def test_flood_of_one_token_blocks_neither_its_stop_nor_another_token():
    with server(rate_max=1) as api, Api(api.url, NO_RIGHTS.secret) as other:
        wait_until(lambda: problem(api.get('tasks')) == '429 too-many-requests')
        assert problem(api.post('fleet/stop')) == '503 unavailable'
        assert problem(other.get('tasks')) == '403 forbidden'


def test_flood_of_a_script_blocks_no_button_of_a_page_with_the_same_token():
    page = {PAGE_HEADER: '1'}
    with server(rate_max=1) as api, Api(api.url, NO_RIGHTS.secret) as other:
        for path in ('fleet/stop', 'fleet/park'):
            wait_until(lambda path=path: problem(api.post(path)) == '429 too-many-requests')
            assert {problem(api.post(path, headers=page)) for _ in range(3)} == {'503 unavailable'}
        # The page takes only an operator's token, so no other can use up its limits.
        wait_until(lambda: other.post('fleet/stop', headers=page).status_code == 429)


def test_stream_frees_its_place_when_its_caller_is_gone(monkeypatch):
    async def no_events(*_, **__):
        return EventPage([], False, '0')

    monkeypatch.setattr(SwarmBackend, 'page', no_events)
    with server(streams_max=1) as api:
        with closing(api.events()) as events:
            assert next(events)['event'] == 'current'
            assert problem(api.get('changes?wait=0.01')) == '429 too-many-requests'
            assert api.get('changes').is_success
        wait_until(lambda: api.get('changes?wait=0.01').is_success)


def test_idle_connections_make_room_for_a_new_caller(monkeypatch):
    monkeypatch.setattr(serving, 'CONNECTIONS_MAX', 1)
    with server() as api, connect(api) as idle:
        for _ in range(2):
            assert api.get('openapi.json', headers={'Connection': 'close'}).is_success
        assert idle.recv(1) == b''


def rejected_retry(reason):
    return RETRY_REJECTED.format(why='no answer', status='REFUSED', reason=reason)


@pytest.mark.parametrize(
    ('status', 'reason', 'of_change', 'of_read'),
    [
        (Status.UNKNOWN, 'no answer', 504, 503),
        (Status.UNKNOWN, rejected_retry(TOO_MANY_WAIT), 504, 503),
        (Status.UNKNOWN, rejected_retry(Keyring().refusal('laptop', '')), 504, 403),
        (Status.REFUSED, EXPIRED, 504, 504),
        (Status.REFUSED, TOO_MANY_WAIT, 503, 503),
        (Status.REFUSED, TOO_MANY_PROPOSALS, 503, 503),
        (Status.REFUSED, Keyring().refusal('laptop', ''), 403, 403),
        (Status.REFUSED, DUPLICATE_LOCATION.format(name='try again'), 409, 409),
        (Status.REFUSED, "'try again' is not a label of subject 'sign'", 422, 422),
    ],
)
def test_status_of_an_answer(status, reason, of_change, of_read):
    answer = ControlOutcome(status, reason)
    assert problem_of(answer, changes=True, has_quorum=True).code.status == of_change
    assert problem_of(answer, changes=False, has_quorum=True).code.status == of_read


def test_body_may_have_unset_fields_whole_floats_and_a_byte_order_mark():
    text = '{"at": {"x": 1, "y": 2, "z": null}, "robot": null, "data": null, "priority": 3.0}'
    task = decode_body(text.encode('utf-8-sig'), NewTask)
    assert task == NewTask(at=Coordinates(1.0, 2.0), priority=3) and type(task.priority) is int
    payload = decode_body(b'{"payload": {"a": null, "b": 1.0}}', SignalInput).payload
    assert repr(payload) == "{'a': None, 'b': 1.0}"


def test_scheme_of_a_token_is_case_insensitive(api):
    response = api.get('tasks', headers={'Authorization': f'bEARER {TOKEN}'})
    assert problem(response) == '503 unavailable'


def test_event_source_gets_temporary_errors_inside_the_stream():
    with server(rate_max=1) as api, Api(api.url, NO_RIGHTS.secret) as other:
        for code in ('unavailable', 'too-many-requests'):
            response = wait_until(
                lambda code=code: code in (x := api.get('events', headers=STREAM)).text and x
            )
            assert response.status_code == 200 and 'event: stale' in response.text
        assert api.get('events').status_code in (429, 503)
        assert problem(other.get('events', headers=STREAM)) == '403 forbidden'


def test_role_that_reads_only_tasks_gets_only_their_events(api, monkeypatch):
    async def both_kinds(*_, **__):
        items = [
            WorkEvent(f'{n}-00000000', kind, n, 'a', 'DONE', True, '', (), None, ())
            for n, kind in enumerate(('mission', 'task'), 1)
        ]
        return EventPage(items, False, items[-1].id)

    monkeypatch.setattr(SwarmBackend, 'page', both_kinds)
    assert len(api.read('changes')['items']) == 2
    with Api(api.url, KITCHEN.secret) as kitchen, closing(kitchen.events()) as events:
        assert [each['kind'] for each in kitchen.read('changes')['items']] == ['task']
        assert [next(events)['event'] for _ in range(2)] == ['task', 'current']
