"""The names that features use internally need the feature's right, at every endpoint."""

import ast
import asyncio
from pathlib import Path
import re
from types import SimpleNamespace

import pytest
from swarm_testing.keyed_swarm import holder

from swarm_consensus.core.base.graph.access import WRITE_HISTORY, NameSpace, Use
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.keys.rights import DECLARED_RIGHTS, RESERVED_NAMES, RIGHTS
from swarm_consensus.features import FEATURES
from swarm_consensus.features.admin.stations.endpoints import endpoints, gateway_endpoints
from swarm_consensus.features.admin.stations.node.gateway.permission import needs_of, refusal
from swarm_consensus.features.agents.assistant.grants import Grants
from swarm_consensus.features.agents.settings import CHANGES
from swarm_consensus.features.event_log.client.epochs import Epoch, Epochs, ProducerProgress
from swarm_consensus.features.event_log.settings import AUDIT, EVENT_STREAMS
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.mapping.recall.checks import BUILT_IN_KINDS
from swarm_consensus.features.mapping.recall.node.services import makers
from swarm_consensus.msg import Decision, KeyOperation, MissionState, Task, TaskState
from swarm_consensus.srv import KeyValue, SharedChange

ROOT = Path(__file__).parents[5]
ENDPOINTS = {each.key: each for each in endpoints([], {}).values()}
KEYS, SHARED = KeyValue.Request, SharedChange.Request
WITH_RIGHT = [each for each in RESERVED_NAMES if each.right]


def requests(space, name):
    """Return the endpoint and the fields of each kind of request that changes a name."""
    other = KeyOperation(operation=KeyOperation.PUT, key='other')
    return {
        NameSpace.SUBJECT: [
            (key, {'subject': name})
            for key in ('propose', 'belief/publish', 'measurement/publish', 'zone_view/publish')
        ],
        NameSpace.KEY: [
            *(('key_value', {'operation': x, 'key': name}) for x in (KEYS.PUT, KEYS.DELETE)),
            *(
                ('transaction', {'operations': [other, KeyOperation(operation=x, key=name)]})
                for x in (KeyOperation.PUT, KeyOperation.DELETE)
            ),
        ],
        NameSpace.SHARED_KEY: [('shared_change', {'operation': SHARED.REMOVE, 'key': name})],
        NameSpace.STREAM: [('append_records', {'stream': name})],
        NameSpace.MEMORY_KIND: [('remember', {'kind': name})],
        NameSpace.TASK: [
            *(
                (key, {'task': Task(task=name)})
                for key in (
                    'add_task',
                    'add_task_with_data',
                    'add_task_with_places',
                    'add_task_with_terms',
                )
            ),
            ('resolve_transport', {'task': name}),
            ('cancel_task', {'task': name}),
            ('dispatch_work', {'name': name}),
        ],
    }[space]


def example(reserved):
    return re.sub(r'<\w+>|\.\.\.', 'x', reserved.form)


def needs(key, fields, table=ENDPOINTS):
    kind = table[key].load_type()
    return needs_of(table[key].offer.rights, getattr(kind, 'Request', kind)(**fields))


def further(space, name, table=ENDPOINTS):
    """Return the rights that the first request for a name needs besides that of its endpoint."""
    found = needs(*requests(space, name)[0], table)
    return [f'{right.name}:{scope}' for right, scope in found[1:]]


@pytest.mark.parametrize('reserved', WITH_RIGHT, ids=lambda each: each.form)
def test_station_needs_feature_right_for_reserved_name(reserved):
    owner = reserved.right.name
    roles = {'all_others': tuple(each for each in RIGHTS if each != owner)}
    keyring = Keyring([holder('pia', 'all_others'), holder('olga', 'operator')], roles)
    for key, fields in requests(reserved.space, example(reserved)):
        assert f'lacks the right `{owner}' in refusal(keyring, 'pia', needs(key, fields))
        assert refusal(keyring, 'olga', needs(key, fields)) == ''
    for key, fields in requests(reserved.space, f'my_{example(reserved)}'):
        assert refusal(keyring, 'pia', needs(key, fields)) == ''


@pytest.mark.parametrize(
    ('tool', 'reserved'),
    [(t, x) for t in CHANGES for x in WITH_RIGHT if DECLARED_RIGHTS[t].changes is x.space],
    ids=lambda each: getattr(each, 'form', each),
)
def test_assistant_needs_feature_right_for_reserved_name(tool, reserved):
    name, owner = example(reserved), reserved.right.name
    for grants in (Grants(CHANGES), Grants([f'{tool}:{name}']), Grants([], [tool])):
        assert f'grants: ["{owner}' in grants.refusal(tool, name)
    assert Grants([tool, owner]).refusal(tool, name) == ''
    assert Grants([owner]).refusal(tool, name)


def test_reserved_name_tests_cover_every_mutating_endpoint():
    found = {
        (right.changes, each.key)
        for each in ENDPOINTS.values()
        for right in (*each.offer.rights, *each.offer.cancel)
        if right.changes and right.name not in {x.right.name for x in WITH_RIGHT}
    }
    tested = {(space, key) for space in NameSpace for key, _ in requests(space, 'x')}
    # A status of inference_node names no subject. `append_events` is also a feature's right.
    assert found ^ tested == {
        (NameSpace.SUBJECT, 'inference_status/publish'),
        (NameSpace.STREAM, 'append_records'),
    }


def test_every_mutating_right_declares_its_name_space():
    scoped = [x for x in DECLARED_RIGHTS.values() if x.use is Use.CHANGE and x.scope]
    # No feature uses models, missions, schedules, searches, locations or confirmations internally.
    assert {x.name for x in scoped if x.changes is None} == {
        *('operate_schedule', 'start_search', 'confirm_step', 'order_robot', 'change_location'),
        *('change_models', 'push_models', 'begin_mission', 'signal_mission', 'cancel_mission'),
    }


@pytest.mark.parametrize(
    ('space', 'name', 'expected'),
    [
        (NameSpace.SUBJECT, 'model/signs', ['change_models:signs']),
        (NameSpace.SUBJECT, 'model', []),
        (NameSpace.SUBJECT, 'models/signs', []),
        (NameSpace.KEY, 'log/billing/orders/robot_1', ['read_events:orders']),
        (NameSpace.KEY, 'log/billing/orders/robot_1/holder', ['read_events:orders']),
        (NameSpace.KEY, 'log/billing/orders/@members/1f', ['read_events:orders']),
        (NameSpace.KEY, 'log/billing/orders/@shared', ['read_events:orders']),
        (NameSpace.KEY, 'log/shop/billing/orders/robot_1', ['read_events:orders']),
        (NameSpace.KEY, 'log/today', []),
        (NameSpace.MEMORY_KIND, ' Object', ['write_history:']),
        (NameSpace.MEMORY_KIND, 'note', []),
    ],
)
def test_reserved_name_determines_scope_of_required_right(space, name, expected):
    assert further(space, name) == expected


def test_prefix_delete_needs_rights_for_reserved_names_under_prefix():
    reserved = [ReservedName(NameSpace.SHARED_KEY, 'maps/own/...', WRITE_HISTORY)]
    table = {each.key: each for each in endpoints([], {}, reserved).values()}
    for name in ('maps/', 'maps/own/', 'maps/own/1'):
        assert further(NameSpace.SHARED_KEY, name, table) == ['write_history:']
    for name in ('maps', 'maps/other/'):
        assert further(NameSpace.SHARED_KEY, name, table) == []


def test_built_in_streams_are_reserved_only_when_enabled():
    declared = {each.form for each in RESERVED_NAMES if each.space is NameSpace.STREAM}
    assert declared == {*EVENT_STREAMS, AUDIT}
    for enabled, expected in ((True, ['write_history:']), (False, [])):
        table = {x.key: x for x in gateway_endpoints({'event_streams': enabled}).values()}
        assert further(NameSpace.STREAM, 'tasks', table) == expected


def test_shared_stream_keys_require_append_right():
    keys = []
    done = SimpleNamespace(result=None, raise_for_status=lambda: done, done=True)

    async def change(given, *_, **__):
        keys.extend([given] if isinstance(given, str) else given)
        return done

    epochs = Epochs(SimpleNamespace(put=change, transaction=change), 'orders')
    asyncio.run(epochs.replace(Epoch(1), 1, Epoch(2)))
    asyncio.run(epochs.note('till', ProducerProgress(1, 1)))
    assert [further(NameSpace.KEY, key) for key in keys] == [['append_events:orders']] * 3


def test_built_in_memory_kinds_and_events_are_reserved():
    declared = {each.form for each in RESERVED_NAMES if each.space is NameSpace.MEMORY_KIND}
    assert declared == set(BUILT_IN_KINDS) - {'note'}
    messages = {
        'decision': Decision(subject='a/b', status=int(Status.DECIDED), level=int(Level.COMMITTED)),
        'task_events': TaskState(task='a/b', status=int(TaskStatus.DONE)),
        'mission_events': MissionState(mission='a/b', status=MissionState.COMPLETED),
    }
    for topic, make in makers().items():
        event = make(messages[topic], 1).event
        assert needs('remember', {'kind': 'note', 'event': event})[1][0].name == 'write_history'
    assert len(needs('remember', {'kind': 'note', 'event': 'task/begun'})) == 1


# Prefixes in the source of a feature that are no reserved names, by the start of their file's path.
OTHER_PREFIXES = {
    'agents/': {'swarm_approvals/'},  # The value decides the right; see `rights` in the manifest.
    'agreed/runtime/retention': {'ages/'},  # Records on the robot's own disk.
    'admin/backup/': {'robots/'},  # Paths in an archive.
    'event_log/client/kafka_topic': {'swarm/'},
    'event_log/node/': {'task/', 'agreed/', 'mission/'},  # Producers in the reserved streams.
    'mapping/recall/client': {'request/'},  # The event that identifies a retry.
    'mapping/recall/node/': {
        'decision/',
        'task/',
        'mission/',
    },  # Events, which the test above covers.
    'mapping/recall/protocol/sketch': {'kind/', 'about/', 'relation/', 'cell/', 'word/'},
    'fleet/work_record/runtime/recorder': {'log/'},  # The producer in its stream.
}


def prefixes_in(path):
    """Yield the first part of each text such as 'model/' or f'log/{name}'."""
    nodes = list(ast.walk(ast.parse(path.read_text())))
    inner = {part for x in nodes if isinstance(x, ast.JoinedStr) for part in x.values[1:]}
    for node in nodes:
        text = node.value if isinstance(node, ast.Constant) and node not in inner else None
        if isinstance(text, str) and re.fullmatch(r'[a-z_]+/([a-z_@]+/)*', text):
            yield f'{text.partition("/")[0]}/'


@pytest.mark.parametrize('manifest', manifests(), ids=lambda each: each.name)
def test_a_feature_declares_each_prefix_that_its_source_uses(manifest):
    features = ROOT / 'swarm_consensus' / 'features'
    declared = [*(x.form for x in manifest.reserved), *(x.key for x in manifest.records)]
    directory = features.joinpath(*FEATURES[manifest.name].split('.'))
    assert directory.is_dir()
    for path in directory.rglob('*.py'):
        file = path.relative_to(features).as_posix()
        known = [
            x for start, each in OTHER_PREFIXES.items() if file.startswith(start) for x in each
        ]
        for prefix in prefixes_in(path):
            assert any(each.startswith(prefix) for each in (*declared, *known)), (
                f'{file}: add the names below {prefix} to `reserved` in the manifest, or the '
                'prefix to OTHER_PREFIXES if they are no subjects, keys, streams or tasks'
            )


def test_the_manual_lists_each_reserved_name():
    rows = {}
    for each in RESERVED_NAMES:
        scope = f':<{each.right.scope}>' if each.right and each.scope_of(example(each)) else ''
        right = f'`{each.right.name}{scope}`' if each.right else 'only the robots change it'
        rows.setdefault((each.space.value, right), []).append(f'`{each.form}`')
    manual = (ROOT / 'docs' / 'roles.md').read_text().partition('## Reserved names')[2]
    listed = re.findall(r'^\| [a-z ]+ \| `.*$', manual.partition('\n## ')[0], re.MULTILINE)
    expected = [
        f'| {space} | {", ".join(sorted(x))} | {right} |' for (space, right), x in rows.items()
    ]
    assert sorted(listed) == sorted(expected)
