"""The rights that requests need, and the table in docs/roles.md."""

from pathlib import Path
import re

import pytest
from swarm_testing.keyed_swarm import holder

from swarm_consensus.core.base.graph.access import Use
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.keys.rights import BUILT_IN_ROLES, DECLARED_RIGHTS, OBSERVER, RIGHTS
from swarm_consensus.features.admin.stations.endpoints import endpoints
from swarm_consensus.features.admin.stations.node.gateway.permission import needs_of, refusal
from swarm_consensus.features.agents.settings import CHANGES
from swarm_consensus.msg import KeyOperation, Task
from swarm_consensus.srv import ChangeMission, KeyValue

ENDPOINTS = {each.key: each for each in endpoints([], {}).values()}
MANUAL = Path(__file__).parents[5] / 'docs' / 'roles.md'
KEYS, MISSION = KeyValue.Request, ChangeMission.Request
QUESTION = 'swarm_approvals/1'


def needs(key, fields):
    endpoint = ENDPOINTS[key]
    return needs_of(endpoint.offer.rights, endpoint.load_type().Request(**fields))


def put(key, value=b''):
    return KeyOperation(operation=KeyOperation.PUT, key=key, value=value)


@pytest.mark.parametrize(
    ('key', 'fields', 'expected'),
    [
        ('stop', {}, 'stop_robots:'),
        ('stop', {'stop': False}, 'read_status:'),
        ('change_search', {'label': 'cup'}, 'start_search:cup'),
        ('change_search', {'operation': 1}, 'cancel_search:'),
        ('change_search', {'operation': 2}, 'answer_question:'),
        ('list_searches', {'images': True}, 'read_searches: look:'),
        ('clear_robot', {'robot': 'r1'}, 'clear_robot:'),
        ('set_manual', {'robot': 'r1'}, 'drive_by_hand:'),
        ('release_stop', {}, 'release_stop:'),
        ('release_stop', {'alone': True}, 'release_alone:'),
        ('add_task_with_data', {'task': Task(task='sweep/1')}, 'add_task:sweep/1'),
        ('change_mission', {'operation': MISSION.BEGIN, 'name': 'a'}, 'begin_mission:a'),
        ('change_mission', {'operation': MISSION.SIGNAL, 'mission': 'm'}, 'signal_mission:m'),
        ('change_mission', {'operation': MISSION.FORGET, 'mission': 'm'}, 'cancel_mission:m'),
        ('key_value', {'operation': KEYS.DELETE, 'key': 'a'}, 'write_keys:a'),
        ('key_value', {'operation': KEYS.GRANT}, 'hold_leases:'),
        # A lease may hold any key, whichever one the request names.
        ('key_value', {'operation': KEYS.REVOKE, 'key': 'a'}, 'write_keys:'),
        ('key_value', {'operation': KEYS.PUT, 'key': QUESTION}, f'write_keys:{QUESTION}'),
        (
            'key_value',
            {'operation': KEYS.PUT, 'key': QUESTION, 'value': b'yes {}'},
            f'write_keys:{QUESTION} approve:',
        ),
        (
            'transaction',
            {'operations': [put('a'), put(QUESTION, b'no {}')]},
            f'write_keys:a write_keys:{QUESTION} approve:',
        ),
        (
            'transaction',
            {'operations': [KeyOperation(operation=KeyOperation.CHECK, key='b'), put('a')]},
            'write_keys:a read_keys:b',
        ),
        ('range', {'key': 'a', 'prefix': 'b/'}, 'read_keys:a'),
        ('range', {'prefix': 'a/'}, 'read_keys:a'),
        ('range', {'prefix': 'a'}, 'read_keys:'),
        ('range', {'first': 'a/', 'last': 'b'}, 'read_keys:'),
        ('shared_read', {'prefix': 'a/b'}, 'read_shared:a'),
        ('read_records', {'stream': '@robot_2/audit'}, 'read_events:@robot_2/audit'),
    ],
)
def test_request_fields_determine_required_rights(key, fields, expected):
    assert ' '.join(f'{right.name}:{scope}' for right, scope in needs(key, fields)) == expected


def test_scoped_right_does_not_cover_unscoped_request():
    keyring = Keyring([holder('pia', 'clerk')], {'clerk': ('read_keys:orders',)})
    assert refusal(keyring, 'pia', needs('range', {'prefix': 'orders/'})) == ''
    assert '`read_keys`' in refusal(keyring, 'pia', needs('range', {}))
    assert '`read_keys`' in refusal(
        keyring, 'pia', needs_of(ENDPOINTS['key_events'].offer.rights, None)
    )


def test_a_call_that_needs_no_right_still_needs_a_valid_key():
    assert 'not admitted' in refusal(Keyring(), 'pia', ())
    assert refusal(None, 'pia', needs('release_stop', {})) == ''


def test_an_observer_has_exactly_the_public_rights():
    things = ('routes', 'schedules', 'site', 'status', 'decisions', 'tasks', 'missions', 'objects')
    assert set(BUILT_IN_ROLES[OBSERVER]) == {
        f'read_{each}' for each in (*things, 'searches', 'fleet')
    }


def test_the_grants_of_assistants_are_rights_with_the_same_scope():
    assert CHANGES.items() <= RIGHTS.items()


def test_all_declarations_of_a_right_agree():
    for endpoint in ENDPOINTS.values():
        for right in (*endpoint.offer.rights, *endpoint.offer.cancel):
            assert right.with_scopes(None) == DECLARED_RIGHTS[right.name].with_scopes(None)


def row_of(right):
    names = [
        f'`{each.action or each.key.removesuffix("/publish")}`'
        for each in ENDPOINTS.values()
        if right.name in {x.name for x in (*each.offer.rights, *each.offer.cancel)}
    ]
    scope = f':<{right.scope}>' if right.scope else ''
    where = ', '.join(dict.fromkeys(names))
    return f'| `{right.name}{scope}` | {right.use.value} | {right.description} | {where} |'


def test_the_manual_lists_each_right_with_its_topics_and_services():
    rights = sorted(DECLARED_RIGHTS.values(), key=lambda x: (list(Use).index(x.use), x.name))
    kinds = '|'.join(use.value for use in Use)
    listed = re.findall(rf'^\| `.*` \| (?:{kinds}) \|.*$', MANUAL.read_text(), re.MULTILINE)
    assert listed == [row_of(right) for right in rights]
