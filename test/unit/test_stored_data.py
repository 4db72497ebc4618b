"""The storage, backup and recording of each release open whole; see test/stored/README.md."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from enum import Enum
import json
from pathlib import Path
import shutil
from typing import Any

import pytest
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.stored import RELEASES, RELEASES_WITH_BACKUPS, swarm_on, unpack
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.storage.recovery import SqlitePlace
from swarm_consensus.features.event_log.cli.mission_replay import Streams
from swarm_consensus.features.fleet.missions.messages import (
    MissionRequest,
    MissionsRequest,
    MissionsResponse,
)
from swarm_consensus.features.fleet.missions.protocol.operations import Signal
from swarm_consensus.features.fleet.schedules.messages import (
    ScheduleListRequest,
    ScheduleListResponse,
)
from swarm_consensus.features.fleet.tasks.messages import TasksRequest, TasksResponse
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put, Revoke
from swarm_consensus.features.mapping.objects.node.saved_map import FILE, decode_objects
from swarm_consensus.features.mapping.recall.protocol.messages import Query
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.shared_state.messages import SharedReadRequest, SharedReadResponse
from swarm_consensus.features.stop.messages import ReleaseRequest, ReleaseResponse, StopNotification
from swarm_consensus.features.tuning.messages import PolicyListRequest, PolicyListResponse
from swarm_consensus.operations.backup.archive import Archive
from swarm_consensus.operations.backup.restore import restore

Boot = Callable[[Path, dict[str, Any]], VirtualSwarm]
# The sections of `content` that are files of the node, and not state of the runtime.
IN_FILES = ('streams', 'orders', 'memories', 'objects')
RESERVED = 'swarm_consensus/'


@pytest.fixture
def boot(monkeypatch: pytest.MonkeyPatch) -> Iterator[Boot]:
    """Return a function that boots a swarm from its directories; its files are closed later."""
    swarms: list[VirtualSwarm] = []

    def start(storage: Path, parameters: dict[str, Any]) -> VirtualSwarm:
        swarms.append(swarm_on(storage, parameters, monkeypatch))
        return swarms[-1]

    yield start
    for swarm in swarms:
        shut_down(swarm)


def upgraded(parameters: dict[str, Any]) -> dict[str, Any]:
    """Return the parameters with the changelog's keys, with which old decisions do not expire."""
    keys = {'revise': 'never', 'expires_after': 0.0, 'confidence': 0.8, 'correlation': 0.0}
    subjects = parameters.get('subjects', ())
    return {f'subject.{x}.{key}': keys[key] for x in subjects for key in keys} | parameters


def shut_down(swarm: VirtualSwarm) -> None:
    for robot in swarm.robots:
        swarm.world.leave(robot)


def plain(value: object) -> object:
    """Return a value in the form that it has in the JSON files."""
    if isinstance(value, Enum):
        return value.name
    if isinstance(value, bytes):
        return value.decode()
    if isinstance(value, float):
        return round(value, 6)
    return [plain(each) for each in value] if isinstance(value, tuple) else value


def rows(values: Iterable[object], fields: str, **computed: Callable[[Any], object]) -> list[Any]:
    """Return the named attributes and the computed fields of each value."""
    return [
        {name: plain(getattr(each, name)) for name in fields.split()}
        | {name: plain(function(each)) for name, function in computed.items()}
        for each in values
    ]


def read_keys(swarm: VirtualSwarm, robot: str) -> tuple[Any, ...]:
    response = swarm.wait_for(swarm.range(robot, timeout=30.0), RangeResponse)
    assert response.status is Status.DECIDED and not response.more, response.reason
    return response.items


def write(swarm: VirtualSwarm, robot: str, operation: Any) -> None:
    response = swarm.wait_for(swarm.change(robot, operation, timeout=30.0), KeyValueResponse)
    assert response.result is not None and response.result.status.name == 'DONE', response


def served_by(swarm: VirtualSwarm, robot: str) -> dict[str, Any]:
    """Return the sections of `content` that a runtime serves."""

    def ask(request: Any, response: Any, *fields: object) -> Any:
        return swarm.wait_for(swarm.request(robot, request, *fields), response)

    def decisions(subject: str) -> tuple[Any, ...]:
        # A linearizable read at the level `agreed` needs both robots.
        key = swarm.read(robot, subject, linearizable=len(swarm.running) > 1, timeout=30.0)
        return swarm.wait_for(key, DecisionReadResponse).decisions

    items = read_keys(swarm, robot)
    data = swarm.range(robot, f'{RESERVED}tasks/', f'{RESERVED}tasks0')
    answer = 'subject revision choice confidence level status voters'
    stops = swarm.latest(robot, StopNotification)
    return {
        'keys': rows(
            (item for item in items if not item.key.startswith(RESERVED)),
            'key value version created_index modified_index lease',
        ),
        'task_data': rows(swarm.wait_for(data, RangeResponse).items, 'key value'),
        'decisions': rows(decisions(''), f'{answer} value index term proposer'),
        'agreed': rows(decisions('prey/early') + decisions('prey/late'), answer),
        'tasks': rows(
            ask(TasksRequest, TasksResponse, '', True).records,
            'status revision reason',
            task=lambda record: record.task.task,
            index=lambda record: record.changed_index,
            x=lambda record: record.task.x_m,
            y=lambda record: record.task.y_m,
        ),
        'missions': rows(
            ask(MissionsRequest, MissionsResponse, '', '', 0, 1000).missions,
            'mission name status',
            result=lambda mission: json.loads(mission.result or 'null'),
        ),
        'shared': rows(
            ask(SharedReadRequest, SharedReadResponse, '', '', '', 1000).items,
            'key kind values count',
        ),
        'stops': [stop.name for stop in stops.stops] if stops else [],
        'schedules': rows(
            ask(ScheduleListRequest, ScheduleListResponse).schedules, 'name when action paused'
        ),
        'policies': [
            {'subject': name, 'confidence': each.keys['confidence'], 'is_tuned': each.is_tuned}
            for name, each in ask(PolicyListRequest, PolicyListResponse).listing.subjects.items()
        ],
    }


def check_served(swarm: VirtualSwarm, content: dict[str, Any]) -> None:
    expected = {name: section for name, section in content.items() if name not in IN_FILES}
    for robot in swarm.running:
        served = served_by(swarm, robot)
        assert {name: served[name] for name in expected} == expected, robot


def check_files(folder: Path, content: dict[str, Any]) -> None:
    """Check the streams, memories and objects in the directory of robot_1."""
    streams = Streams([folder / 'streams'])
    for stream in content['streams']:
        # The shutdown may have added records.
        offsets = [record.offset for record in streams.records(stream['name'])]
        assert offsets[: stream['end']] == list(range(stream['end'])), stream
    assert rows(streams.records('orders'), 'offset time_ns key data') == content['orders']
    assert not streams.problems
    with closing(MemoryStore(folder / 'memories.db', {}, None, '', 1000)) as store:
        now_ns = content['orders'][-1]['time_ns'] + 60 * SECOND
        numbers = [each.number for each in store.search(Query('oil'), '', now_ns)]
        memories = store.read(numbers, '', now_ns)
    found = rows(map(memories.get, numbers), 'kind text place', robot=lambda _: 'robot_1')
    assert found == content['memories']
    objects, _ = decode_objects((folder / FILE).read_bytes())
    assert content['objects'] == [
        {'id': f'object_{each.id}', 'position': pytest.approx(each.position, abs=0.01)}
        for each in objects
    ]


def check_work_continues(swarm: VirtualSwarm) -> None:
    """Write a key, revoke a stored lease, and finish the stored missions."""
    write(swarm, 'robot_1', Put('new', b'value'))
    write(swarm, 'robot_2', Revoke(7))
    keys = {item.key for item in read_keys(swarm, 'robot_2')}
    assert {'new', 'late/leased'} <= keys and 'early/leased' not in keys

    def result_of(mission: str) -> bytes:
        key = swarm.request('robot_1', MissionsRequest, mission, '', 0, 1)
        return swarm.wait_for(key, MissionsResponse).missions[0].result

    if (stops := swarm.latest('robot_1', StopNotification)) and stops.stops:
        release = swarm.request('robot_1', ReleaseRequest, stops.stops, '', 30 * SECOND)
        assert swarm.wait_for(release, ReleaseResponse).status is Status.DECIDED
    for mission in ('early_waiting', 'late_waiting'):
        swarm.request('robot_1', MissionRequest, Signal(mission, 'taken', b'"Bo"'), '', 30 * SECOND)
        swarm.run_until(lambda mission=mission: result_of(mission), step_s=0.5)
        assert json.loads(result_of(mission)) == [{'item': 7}, 'box', 'Bo']


@pytest.mark.parametrize('state', ['stopped', 'killed'])
@pytest.mark.parametrize('release', RELEASES)
def test_storage_serves_its_content_and_takes_new_writes(boot, tmp_path, release, state):
    stored = unpack(release, tmp_path)
    # The second boot reads the files as this version has left them.
    first = boot(tmp_path / state, upgraded(stored['parameters']))
    check_served(first, stored['content'])
    shut_down(first)
    second = boot(tmp_path / state, upgraded(stored['parameters']))
    check_served(second, stored['content'])
    check_work_continues(second)
    if 'streams' in stored['content']:
        check_files(tmp_path / state / 'depot' / 'robot_1', stored['content'])


def test_old_decisions_expire_under_the_present_defaults_and_are_not_lost(boot, tmp_path):
    stored = unpack(RELEASES[-1], tmp_path)
    swarm = boot(tmp_path / 'stopped', stored['parameters'])
    served = served_by(swarm, 'robot_1')
    assert [(x['revision'], x['status']) for x in served['agreed']] == 2 * [(1, 'UNDECIDED')]
    assert served['decisions'] == stored['content']['decisions']
    (decision,) = swarm.wait_for(
        swarm.read('robot_1', 'animal/early'), DecisionReadResponse
    ).decisions
    assert decision.expired
    shut_down(swarm)
    check_served(boot(tmp_path / 'stopped', upgraded(stored['parameters'])), stored['content'])


@pytest.mark.parametrize('release', RELEASES_WITH_BACKUPS)
def test_backup_restores_its_content(boot, tmp_path, release):
    stored = unpack(release, tmp_path)
    text = f'{{swarm: depot, robots: 2, storage: {{folder: {tmp_path / "restored"}}}}}'
    with (tmp_path / 'backup.swarm').open('rb') as file:
        restore(Archive(file), parse_swarm(text, 'swarm.yaml'), stored['parameters']['robots'], '')
    swarm = boot(tmp_path / 'restored', upgraded(stored['parameters']))
    check_served(swarm, stored['content'])
    check_work_continues(swarm)
    check_files(tmp_path / 'restored' / 'depot' / 'robot_1', stored['content'])


@pytest.mark.parametrize('release', RELEASES)
def test_one_robot_is_recovered_from_its_old_directory(boot, tmp_path, release):
    stored = unpack(release, tmp_path)
    shutil.rmtree(tmp_path / 'killed' / 'depot' / 'robot_2')
    file = tmp_path / 'swarm.yaml'
    file.write_text(f'{{swarm: depot, robots: 2, storage: {{folder: {tmp_path / "killed"}}}}}')
    code, _, errors = run_swarm('recover', str(file), '--yes', '--offline')
    assert code == 0, errors
    swarm = boot(tmp_path / 'killed', upgraded(stored['parameters']))
    swarm.world.leave('robot_2')
    check_served(swarm, stored['content'])
    write(swarm, 'robot_1', Put('new', b'value'))


def test_stored_tails_are_uncommitted_and_differ(tmp_path):
    tails = []
    for robot in unpack('tails', tmp_path)['parameters']['robots']:
        place = SqlitePlace(tmp_path / 'killed' / 'depot' / robot, 'depot', robot)
        with closing(place.open()) as storage:
            log = storage.load().restored
        tails.append([(x.term, x.index) for x in log.entries if x.index > log.committed])
    assert [(tail[0], tail[-1]) for tail in tails] == [
        ((1, 185), (1, 208)),
        ((2, 242), (2, 242)),
        ((2, 243), (2, 265)),
    ]


@pytest.mark.parametrize('late', ['', 'robot_1', 'robot_2', 'robot_3'])
def test_different_tails_reach_one_digest_with_all_acknowledged_writes(boot, tmp_path, late):
    """The robot that starts late decides which of the tails can survive."""
    stored = unpack('tails', tmp_path)
    swarm = boot(tmp_path / 'killed', upgraded(stored['parameters']))
    if late:
        swarm.world.leave(late)
    write(swarm, swarm.running[0], Put('new', b'value'))
    if late:
        swarm.world.start(late)
    swarm.run(5.0)
    required = stored['acknowledged'] | {'new': 'value'}
    allowed = required | stored['unacknowledged'] | {'ready': '1'}
    for robot in swarm.robots:
        values = {item.key: item.value.decode() for item in read_keys(swarm, robot)}
        assert required.items() <= values.items() <= allowed.items(), robot
    swarm.run(2.0)
    digests = swarm.digests()
    assert len(digests) == 3 and len(set(digests.values())) == 1, digests


@pytest.mark.parametrize('release', RELEASES)
def test_recording_shows_its_content_and_is_not_run(tmp_path, release):
    recorded = unpack(release, tmp_path)['recording']
    code, output, errors = run_swarm('replay', str(tmp_path / 'recording'))
    assert (code, errors) == (1, '')
    *content, verdict, origin = [line.strip() for line in output.splitlines()]
    objects = ['its final object map:', *recorded['objects']] if recorded['objects'] else []
    assert content == [recorded['summary'], *recorded['decisions'], *objects]
    assert verdict.startswith('READ, NOT RUN AGAIN')
    assert origin.startswith('recorded by version 0.6.0 or older;')
