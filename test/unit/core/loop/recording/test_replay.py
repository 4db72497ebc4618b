"""Tests that a replay reproduces a recorded robot exactly, or reports the divergence."""

from __future__ import annotations

from collections.abc import Callable, Sequence
import dataclasses
from dataclasses import replace
from functools import partial
import os
from pathlib import Path
from random import Random
import struct
import subprocess
import sys
from types import SimpleNamespace
from typing import Any

from mcap.writer import Writer
import msgspec
import pytest
from swarm_testing.keyed_swarm import OPERATOR, swarm_keys
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.simulations.search import Searchers, scripted
from swarm_testing.small_disk import SmallDisk
from swarm_testing.virtual_stations import StationDriver
from swarm_testing.virtual_swarm import VirtualSwarm, names, policy

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade, DecisionRepeated
from swarm_consensus.core.decide.values.types import Decision, Level, Status
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.loop.recording.content import RecordedDecision, RecordedStep
from swarm_consensus.core.loop.recording.journal import (
    JournalDamaged,
    JournalError,
    JournalWriter,
    read_journal,
)
from swarm_consensus.core.loop.recording.origin import source_hash, this_origin
from swarm_consensus.core.loop.recording.recorder import (
    VALUES,
    Make,
    RecordedCall,
    RecordedRuntime,
    file_of,
)
from swarm_consensus.core.loop.recording.replay import RecordingHeader, ReplayResult, replay
from swarm_consensus.core.loop.recording.values import ValueFormError, Values, serialize_output
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Input, Output
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.ros.node.recording import runtime_factory
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.storage.budget import DataKind
from swarm_consensus.core.storage.memory import DurabilityPoint, MemoryDisk
from swarm_consensus.core.storage.recovery import Opened, open_recovering
from swarm_consensus.features.fleet.missions.node.recording import CODES, code_of, registry_from
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.mapping.objects.cli.replay import pages_in
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
)
from swarm_consensus.features.shared_state.messages import SharedRequest
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.missions import Mission, Registry
from swarm_consensus.simulation import world as world_module
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.robot_settings import settings_of

ODD_SUBJECT = 'animal/it\'s "<Level.FUSED: 1>"'


class Studio:
    """A virtual swarm whose robots are recorded, each boot in a file of its own."""

    def __init__(
        self,
        folder: Path,
        patch: pytest.MonkeyPatch,
        kind: Callable[..., VirtualSwarm] = VirtualSwarm,
        **changes: Any,
    ) -> None:
        self.folder = folder
        self.configs: dict[Path, RuntimeConfig] = {}
        self.told: dict[Path, list[Output]] = {}
        patch.setattr(world_module, 'RobotRuntime', self._record)
        self.swarm = kind(**changes)

    def _record(self, config: RuntimeConfig, **given: Any) -> RecordedRuntime:
        robot, incarnation = config.robot, given['incarnation']
        path = file_of(self.folder, robot, incarnation)
        self.configs[path] = config
        opened = Opened(
            given['storage'],
            incarnation,
            given['restored'],
            '',
            records=given['records'],
            records_lost=given['records_lost'],
            before=given['before'],
        )

        def make(clock: Any, transport: Any, storage: Any, random: Random) -> RobotRuntime:
            values = given | {
                'clock': clock, 'transport': transport, 'storage': storage, 'random': random
            }  # fmt: skip
            return RobotRuntime(config, **values)

        recorded = RecordedRuntime(
            path,
            robot=robot,
            settings={},
            opened=opened,
            clock=given['clock'],
            transport=given['transport'],
            make=make,
            seed=given['random'].getrandbits(256),
            wall_ns=lambda: 0,
        )
        assert path.stat().st_mode & 0o777 == 0o600
        # The fast world reads the replica of each robot, as it does of a plain runtime.
        recorded.state = recorded._runtime.state
        outputs = self.told[path] = []
        step = recorded.step

        def stepped(inputs: Sequence[Input]) -> list[Output]:
            found = step(inputs)
            outputs.extend(found)
            return found

        recorded.step = stepped  # type: ignore[method-assign]
        return recorded

    def replay(self, path: Path, **changes: Any) -> ReplayResult:
        return replay(path, maker(replace(self.configs[path], **changes)))


def maker(
    config: RuntimeConfig,
    keys: Keys | None = None,
    missions: Registry | None = None,
    **arguments: Any,
) -> Callable[[RecordingHeader], Make]:
    """Return the runtime factory for a replay."""

    def begin(begun: RecordingHeader) -> Make:
        def make(clock: Any, transport: Any, storage: Any, random: Random) -> RobotRuntime:
            return RobotRuntime(
                config,
                clock=clock,
                transport=transport,
                storage=storage,
                incarnation=begun.incarnation,
                restored=begun.restored,
                random=random,
                records=begun.records,
                records_lost=begun.records_lost,
                before=begun.before,
                keys=keys,
                missions=missions,
                **arguments,
            )

        return make

    return begin


def config_of(name: str) -> RuntimeConfig:
    """Return the configuration of a `Studio` robot, given the name of its recording."""
    robots = names(3)
    return RuntimeConfig(
        swarm='zoo',
        robot=name.partition('-')[0],
        robots=robots,
        policies=(policy(3),),
        name_probe_ns=0,
    )


@pytest.fixture
def studio(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Studio:
    """Record a run in which the leader is killed and restarts."""
    found = Studio(tmp_path, monkeypatch, seed=7, faults=Faults(loss=0.1, duplication=0.05))
    swarm = found.swarm
    leader = swarm.elect()
    for robot in swarm.robots:
        swarm.believe(robot, 0.7, 0.2, 0.1)
    swarm.change(leader, Put('k', b'1'))
    swarm.world.put(leader, SharedRequest(1, SharedOperation(Action.ADD, 's', b'v'), SECOND))
    swarm.world.put(leader, WorkerUpdate(Worker(leader, 0.0, 0.0)))
    swarm.world.put(leader, TaskRequest(2, AddTask(Task('t', 1.0, 2.0), 3), '', SECOND))
    swarm.run(3.0)
    swarm.world.crash(leader)
    swarm.run(3.0)
    other = next(robot for robot in swarm.robots if robot != leader)
    swarm.propose(other, 'dock')
    swarm.run(1.0)
    swarm.world.start(leader)
    swarm.propose(other, 'home')
    swarm.run(3.0)
    swarm.world.leave(other)
    return found


def test_flush_that_only_queues_a_commit_notice_is_replayed(tmp_path, monkeypatch) -> None:
    """On a lossy link the notice waits in its lane, so the flush leaves nothing to record."""
    silent_flushes = []
    flush = RobotRuntime.flush

    def watched_flush(runtime: RobotRuntime) -> None:
        sender = runtime._core.sender
        notice, sent = sender.commit_notice, len(sender._transport._tape.sent)
        flush(runtime)
        if notice and not sender.commit_notice and len(sender._transport._tape.sent) == sent:
            silent_flushes.append(notice)

    faults = Faults(loss=0.4, delay_max_ns=30 * SECOND // 1000)
    studio = Studio(tmp_path, monkeypatch, robots=2, seed=2, faults=faults)
    leader = studio.swarm.elect()
    with monkeypatch.context() as patch:
        patch.setattr(RobotRuntime, 'flush', watched_flush)
        while len(silent_flushes) < 5:
            assert studio.swarm.now_s < 300.0
            studio.swarm.request(leader, KeyValueRequest, Put('k', b'1'), '', SECOND)
            studio.swarm.run(0.1)
    studio.swarm.run(1.0)
    for robot in studio.swarm.robots:
        studio.swarm.world.leave(robot)
    assert [studio.replay(path).divergence for path in studio.configs] == [None, None]


@pytest.mark.slow
def test_routes_are_replayed_without_searching(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    floor = Path(__file__).parents[5] / 'worlds/two_rooms/map.yaml'
    text = f'{{swarm: a, robots: 1, site: {{map: {floor}, right_of_way: true}}}}'
    (robot,) = settings_of(parse_swarm(text, 'a'))
    swarm = Studio(tmp_path, monkeypatch, VirtualSwarm.of_settings, robots=[robot]).swarm
    site = robot.config.features['site'].site
    fleet = KinematicFleet(swarm.simulation, site.roadmap, {'robot_1': (6.2, 4.0, 0.0)})
    swarm.run(8.0)
    swarm.world.leave('robot_1')
    assert fleet.robots['robot_1'].body.driven_m > 0.3
    monkeypatch.delattr('swarm_consensus.features.fleet.routes.protocol.planner.RoutePlanner.plan')
    found = replay(file_of(tmp_path, 'robot_1', 1), maker(robot.config, None, robot.missions))
    assert found.divergence is None and found.whole


@pytest.mark.slow
def test_schedules_are_replayed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text = "{swarm: a, robots: 1, schedules: {a: {every: 1 s, at: '1, 2'}}}"
    (robot,) = settings_of(parse_swarm(text, 'a'))
    swarm = Studio(tmp_path, monkeypatch, VirtualSwarm.of_settings, robots=[robot]).swarm
    swarm.run(8.0)
    assert 'a@2026-01-05T06:00' in repr(swarm.told)
    swarm.world.leave('robot_1')
    found = replay(file_of(tmp_path, 'robot_1', 1), maker(robot.config, None, robot.missions))
    assert found.divergence is None and found.whole


@pytest.mark.slow
def test_searches_and_questions_are_replayed(tmp_path, monkeypatch):
    (site := tmp_path / 'site').mkdir()
    detector = scripted((3, 3, lambda _: {'crate': 0.4}))
    more = 'second_look: true, second_look_views: 1'
    searchers = partial(Searchers, site, detector, 1, more, side=6.0, walls=())
    driver: Any = Studio(tmp_path, monkeypatch, searchers).swarm
    swarm = driver.swarm
    driver.start()
    driver.until(lambda: any(each.pictured for each in driver.listing().questions))
    swarm.world.leave('robot_1')
    found = replay(file_of(tmp_path, 'robot_1', 1), maker(swarm.world.config('robot_1'), None))
    assert found.divergence is None and found.whole


def test_station_calls_are_replayed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    keys = swarm_keys(names(1))
    studio = Studio(tmp_path, monkeypatch, robots=1, keys=keys, faults=Faults(0.1), stations=True)
    swarm = studio.swarm
    stations = StationDriver(swarm)
    stations.add_station(OPERATOR, keys[OPERATOR])
    swarm.run(1.0)
    call = stations.call(OPERATOR, 'r1', bytes(30_000))
    swarm.run(2.0)
    swarm.world.leave('r1')
    assert stations.items(call) == [bytes(30_000)]
    ((path, config),) = studio.configs.items()
    found = replay(path, maker(config, keys['r1'], stations=True))
    assert found.divergence is None and found.whole
    assert replay(path, maker(config, keys['r1'])).divergence is not None


@pytest.mark.slow
def test_every_boot_of_every_robot_replays_identically(studio: Studio) -> None:
    """Every boot replays frame for frame, including a killed boot and the next one."""
    assert len(studio.configs) == 4
    decided: list[tuple[str, ...]] = []
    for path, told in studio.told.items():
        found = studio.replay(path)
        assert found.divergence is None, (path.name, found.divergence)
        assert found.calls > 100 and found.frames > 10
        made = [each.decision for each in told if isinstance(each, DecisionMade)]
        assert found.decisions == tuple(
            RecordedDecision(x.subject, x.choice, x.level.name, x.status.name, x.index)
            for x in made
        )
        decided.append(tuple(each.choice for each in found.decisions))
    assert ('cat', 'dock', 'home') in decided
    assert sum(studio.replay(path).whole for path in studio.configs) == 1


@pytest.mark.slow
def test_replay_reproduces_signatures_common_coin_and_byte_budget(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    keys = deal('zoo', names(4), 1, Random(1).randbytes)
    agreed = policy(4, level=Level.AGREED)
    studio = Studio(
        tmp_path,
        monkeypatch,
        robots=4,
        keys=keys,
        policies=[agreed],
        faults=Faults(loss=0.1),
        agreed_lies=True,
        agreed_faults=1,
        bytes_per_second=20_000,
    )
    swarm = studio.swarm
    swarm.elect()
    for robot in swarm.robots:
        swarm.believe(robot, 0.2, 0.7, 0.1)
    swarm.run(6.0)
    assert [each.choice for each in swarm.decisions('r1')] == ['dog']
    for path, config in studio.configs.items():
        found = replay(path, maker(config, keys[config.robot]))
        assert found.divergence is None, found.divergence
        assert [each.choice for each in found.decisions] == ['dog']
        # With another robot's keys, every frame differs.
        other = next(robot for robot in swarm.robots if robot != config.robot)
        wrong = replay(path, maker(config, keys[other])).divergence
        assert wrong is not None and wrong.what == 'sends frames'


async def steps(mission: Mission, number: Any) -> object:
    done = [await mission.activity('step', each) for each in range(number)]
    mission.on_query('done', lambda _: done)
    await mission.sleep(0.5)
    return [*done, await mission.wait_signal('word')]


async def fewer_steps(mission: Mission, number: Any) -> object:
    return await steps(mission, number - 1)


def not_run(context: object, given: object) -> object:
    raise AssertionError('a replay runs no activities')


@pytest.mark.slow
def test_replay_reruns_missions_but_not_activities(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def code(_: str = '', function: Any = steps) -> Registry:
        return Registry({'steps': function}, {'step': not_run})

    studio = Studio(tmp_path, monkeypatch, seed=5, missions=code, faults=Faults(loss=0.05))
    swarm = studio.swarm
    missions = MissionDriver(swarm, takes_ms=100)
    swarm.elect()
    missions.begin('r2', 'm', 'steps', 4)
    swarm.run_until(lambda: len(missions.jobs) == 2)
    row = missions.row('m')
    assert row is not None
    worker = row.worker
    swarm.world.crash(worker)
    swarm.run_until(
        lambda: (row := missions.row('m')) is not None and row.worker not in ('', worker)
    )
    swarm.world.start(worker)
    other = next(robot for robot in swarm.robots if robot != worker)
    swarm.run(4.0)
    missions.signal(other, 'm', 'word', 'over')
    assert missions.finish('m') is MissionStatus.COMPLETED
    begun = len(missions.jobs)
    assert len(studio.configs) == 4
    for path, config in studio.configs.items():
        found = replay(path, maker(config, missions=code()))
        assert found.divergence is None, (path.name, found.divergence)
        assert found.calls > 100
    assert len(missions.jobs) == begun
    # Changed mission code diverges only on robots that ran the mission.
    others = {
        path.name.partition('-')[0]
        for path, config in studio.configs.items()
        if replay(path, maker(config, missions=code(function=fewer_steps))).divergence is not None
    }
    assert worker in others


def test_replay_rejects_mission_code_that_differs_from_recording() -> None:
    entry = f'{__name__}:steps'
    registry = Registry({'steps': steps}, {'step': not_run})
    recorded = {'missions': [f'steps={entry}']} | code_of(registry)
    other = {**recorded, CODES: {'steps': 1}}
    again = registry_from(recorded)
    assert (again.missions, again.activities) == (('steps',), ('step',))
    for wrong in (other, {**recorded, CODES: {}}):
        with pytest.raises(ValueError, match="mission 'steps' differs from the recorded code"):
            registry_from(wrong)
    with pytest.raises(ValueError, match='importing none.such failed'):
        registry_from({**recorded, 'missions': ['none.such:steps']})
    # Robots without missions have no mission code.
    assert registry_from({'missions': []}).missions == ()
    assert code_of(None) == {}


@pytest.mark.slow
@pytest.mark.soak
def test_replay_is_independent_of_hash_seed(studio: Studio) -> None:
    """A replay matches the recording in another process with a different hash seed."""
    path = next(iter(studio.configs))
    program = (
        'import sys, pathlib\n'
        'sys.path[:0] = sys.argv[2:]\n'
        'import test_replay\n'
        'config = test_replay.config_of(pathlib.Path(sys.argv[1]).name)\n'
        'found = test_replay.replay(pathlib.Path(sys.argv[1]), test_replay.maker(config))\n'
        'assert found.divergence is None, found.divergence\n'
        'print(len(found.decisions))\n'
    )
    here = Path(__file__).parent
    support = here.parents[3] / 'support'
    for seed in ('1', '2'):
        done = subprocess.run(
            [sys.executable, '-c', program, str(path), str(here), str(support)],
            capture_output=True,
            text=True,
            check=False,
            env={**os.environ, 'PYTHONHASHSEED': seed},
        )
        assert done.returncode == 0, done.stderr
        assert int(done.stdout) == len(studio.replay(path).decisions)


@pytest.mark.slow
def test_replay_with_other_settings_reports_first_divergence(studio: Studio) -> None:
    for path, config in studio.configs.items():
        found = studio.replay(path, heartbeat_ticks=config.heartbeat_ticks + 1)
        if found.divergence is not None:
            assert found.divergence.what in ('sends frames', 'tells', 'reads the clock')
            assert found.divergence.recorded != found.divergence.replayed
            assert 0 <= found.divergence.call and 0 <= found.divergence.seconds < 60
            break
    else:
        pytest.fail('a leader with other heartbeats did the same')


def changed(path: Path, change: Callable[[int, Any], Any]) -> Path:
    """Return a copy of a recording with `change` applied to each message."""
    other = path.with_name('other.mcap')
    with JournalWriter(other, '/r1/recording') as journal:
        for number, message in enumerate(read_journal(path)):
            journal.write(0, change(number, message))
    return other


def decisions_in(outputs: list[Any]) -> list[dict[str, Any]]:
    return [each['f']['decision']['f'] for each in outputs if each['='] == 'DecisionMade']


@pytest.mark.slow
def test_replay_reports_diverging_decision(studio: Studio) -> None:
    path = next(path for path in studio.configs if studio.replay(path).whole)

    def other_choice(_number: int, message: Any) -> Any:
        if message[0] == RecordedCall.STEP:
            for decision in decisions_in(message[5]):
                decision['choice'] = 'dog'
        return message

    found = replay(changed(path, other_choice), maker(studio.configs[path]))
    assert found.divergence is not None and found.divergence.what == 'tells'
    assert "choice='dog'" in found.divergence.recorded
    assert "choice='cat'" in found.divergence.replayed
    assert found.decisions == ()


@pytest.mark.slow
def test_truncated_recording_replays_up_to_truncation(studio: Studio) -> None:
    path = next(iter(studio.configs))
    data = path.read_bytes()
    whole = studio.replay(path).calls
    cut = path.with_name('cut.mcap')
    for size in range(len(data) - 400, len(data), 37):
        cut.write_bytes(data[:size])
        found = replay(cut, maker(studio.configs[path]))
        assert found.divergence is None and whole - 12 <= found.calls <= whole


def test_recordings_of_the_first_release_are_read(tmp_path: Path) -> None:
    """Recordings of the first release, which have no checksums, are readable."""
    path = tmp_path / 'old.mcap'
    with path.open('wb') as file:
        writer = Writer(file, use_chunking=False)
        writer.start()
        channel = writer.register_channel('/r1/recording', 'cdr', 0)
        for number in (1, 2):
            packed = msgspec.msgpack.encode([number])
            head = b'\0\1\0\0' + struct.pack('<III', 0, 0, len(packed))
            writer.add_message(channel, 0, head + packed, 0, number)
        writer.finish()
    assert list(read_journal(path)) == [[1], [2]]


@pytest.fixture
def short_recording(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[Studio, Path]:
    """Record one decision, on a subject whose name looks like the syntax of an output."""
    studio = Studio(tmp_path, monkeypatch)
    leader = studio.swarm.elect()
    for robot in studio.swarm.robots:
        studio.swarm.believe(robot, 0.9, 0.05, 0.05, subject=ODD_SUBJECT)
    studio.swarm.run(1.0)
    studio.swarm.world.runtime(leader).close()
    return studio, next(path for path, config in studio.configs.items() if config.robot == leader)


@pytest.mark.parametrize('field', ['version', 'source'])
def test_recording_of_other_code_is_read_but_not_run(short_recording, capsys, field) -> None:
    """The settings, the restored state and the inputs of other code may have any form."""
    studio, path = short_recording

    def of_other_code(number: int, message: Any) -> Any:
        unknown = {'=': 'Unknown', 'f': []}
        if not number:
            message[4] |= {field: '9.9', 'settings': {'tick': 'slow'}, 'restored': unknown}
        elif message[0] == RecordedCall.STEP:
            message[4].append(unknown)
            for decision in decisions_in(message[5]):
                decision['new'] = unknown
        return message

    other = changed(path, of_other_code)
    read = replay(other, runtime_factory)
    assert [decision.subject for decision in read.decisions] == [ODD_SUBJECT]
    origin = replace(this_origin(), **{field: '9.9'})
    assert read == replace(studio.replay(path), other_origin=origin)
    assert main(['replay', str(other)]) == 1
    printed = capsys.readouterr().out
    assert 'READ, NOT RUN AGAIN' in printed
    assert f'recorded by version {origin.version} with source hash {origin.source};' in printed


def test_recording_of_this_code_without_settings_is_invalid(short_recording, capsys) -> None:
    assert main(['replay', str(short_recording[1])]) == 2
    assert 'the recording has no parameter' in capsys.readouterr().err


@pytest.mark.parametrize(
    'output',
    [
        'DecisionMade(',
        'DecisionMade(decision=1)',
        "DecisionMade(decision=Decision(subject='a', choice='b', level=1, status=1, index=0))",
        "DecisionMade(decision=Decision(subject=f(), choice='b', level='', status='', index=0))",
        "ObjectPageNotification(robot='r2', incarnation=1, number=0, page=None)",
        {'=': 'DecisionMade', 'f': []},
        {'=': 'DecisionMade', 'f': {}},
        {'=': 'DecisionMade', 'f': {'decision': {'=': 'Decision', 'f': {'subject': 'a'}}}},
    ],
)
def test_unreadable_output_of_other_code_is_reported(short_recording, capsys, output) -> None:
    def with_output(number: int, message: Any) -> Any:
        if not number:
            message[4]['source'] = 'other'
        elif message[0] == RecordedCall.STEP:
            message[5] = [output]
        return message

    assert main(['replay', str(changed(short_recording[1], with_output))]) == 2
    assert 'is invalid' in capsys.readouterr().err


def as_in_earlier_releases(output: Output) -> str:
    return repr(output).replace('spread=', 'removed=Removed(x=nan, y=(-1,)), spread=')


@pytest.mark.parametrize('stored', [serialize_output, as_in_earlier_releases])
def test_decisions_and_pages_are_found_by_their_recorded_names(stored) -> None:
    decision = Decision('a', 1, 'b', b'', 1.0, Level.AGREED, Status.DECIDED, 0, 0, '', (), 0.0, '')
    received = ObjectPageNotification('r2', 4, 1, b'\'"<A.B: 1>\xff')
    outputs = DecisionMade(decision), received, DecisionRepeated(decision)
    own = VALUES.serialize(ObjectPagesUpdate(((0, b'own'),)))
    step = RecordedStep('r1', 3, [own], [stored(output) for output in outputs])
    assert list(step.decisions()) == [RecordedDecision('a', 'b', 'AGREED', 'DECIDED', 0)] * 2
    assert list(pages_in(step)) == [ObjectPageNotification('r1', 3, 0, b'own'), received]


def test_any_output_can_be_recorded_and_omits_its_hidden_fields() -> None:
    @dataclasses.dataclass
    class Odd:
        items: object
        hidden: bytes = dataclasses.field(default=b'secret', repr=False)

    output = Odd(('\udcff', 1 << 70, {(1, 2): Level.FUSED}, Path('a')))
    stored = msgspec.msgpack.decode(msgspec.msgpack.encode(serialize_output(output)))
    assert stored == serialize_output(output)
    items = ['\\udcff', str(1 << 70), [[[1, 2], 'FUSED']], "PosixPath('a')"]
    assert stored == {'=': 'Odd', 'f': {'items': items}}


def test_source_hash_covers_names_and_content_but_no_generated_files(tmp_path: Path) -> None:
    def hash_with(name: str, content: str) -> str:
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(content)
        return source_hash(tmp_path)

    hashes = [hash_with('core/a.py', 'a'), hash_with('core/a.py', 'b'), hash_with('b.py', '')]
    assert len(set(hashes)) == 3
    assert hash_with('msg/_frame.py', 'a') == hash_with('commit.txt', 'a') == hashes[-1]


def messages(path: Path) -> tuple[list[Any], str]:
    """Return the messages of a recording and a description of any damage."""
    found: list[Any] = []
    try:
        for message in read_journal(path):
            found.append(message)
    except JournalDamaged as error:
        return found, str(error)
    return found, ''


@pytest.mark.slow
def test_corrupt_recording_yields_intact_prefix_and_reports_damage(studio: Studio) -> None:
    """Messages before a corrupt byte are intact, and the damage is reported."""
    path = next(iter(studio.configs))
    data = path.read_bytes()
    whole, _ = messages(path)
    other = path.with_name('damaged.mcap')
    damaged = 0
    for at in range(data.index(b'/recording') + 100, len(data), len(data) // 60):
        other.write_bytes(data[:at] + bytes([data[at] ^ 0x10]) + data[at + 1 :])
        found, damage = messages(other)
        assert found == whole[: len(found)], at
        # Only corrupt message timestamps go undetected; they are informational.
        assert damage or len(found) == len(whole), at
        damaged += bool(damage)
    assert damaged > 40
    found = replay(other, maker(studio.configs[path]))
    assert found.divergence is None


@pytest.mark.parametrize(
    ('content', 'why'), [(b'', 'not a recording'), (b'no recording at all', 'not a recording')]
)
def test_invalid_recording_is_rejected_with_reason(
    tmp_path: Path, content: bytes, why: str
) -> None:
    path = tmp_path / 'x.mcap'
    path.write_bytes(content)
    with pytest.raises(JournalError, match=why):
        replay(path, maker(None))  # type: ignore[arg-type]


@pytest.mark.slow
def test_a_recording_of_another_version_is_refused(studio: Studio) -> None:
    path = next(iter(studio.configs))

    def another_format(number: int, message: Any) -> Any:
        if not number:
            message[4]['format'] = 99
        return message

    with pytest.raises(JournalError, match='another format than 1'):
        replay(changed(path, another_format), maker(studio.configs[path]))


def test_full_disk_stops_recording_but_not_robot(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    studio = Studio(tmp_path, monkeypatch)
    swarm = studio.swarm
    leader = swarm.elect()

    def no_room(*_: Any) -> None:
        raise OSError(28, 'No space left on device')

    monkeypatch.setattr(JournalWriter, 'write', no_room)
    swarm.propose(leader, 'dock')
    swarm.run(2.0)
    assert [each.choice for each in swarm.decisions(leader)] == ['dock']
    notices = [each for _, _, each in swarm.told if 'recording stopped' in repr(each)]
    assert len(notices) == 3 and 'No space left' in repr(notices[0])


def test_recording_ends_at_its_budget_and_stays_readable(tmp_path: Path) -> None:
    path = tmp_path / 'x.mcap'
    budget = SmallDisk(tmp_path, 80_000).budget(DataKind.RECORDINGS, tmp_path)
    with JournalWriter(path, '/a/recording', budget.claim) as journal:
        journal.write(1, bytes(6_000))
        with pytest.raises(OSError, match='no room .* of recordings'):
            journal.write(2, bytes(6_000))
    assert len(list(read_journal(path))) == 1


def test_boot_at_the_budget_leaves_no_empty_recording(tmp_path: Path) -> None:
    opened = open_recovering(MemoryDisk(), robot='r1', now_ms=1)
    make = maker(RuntimeConfig('zoo', 'r1', names(1), ()))(opened)
    runtime = RecordedRuntime(
        file_of(tmp_path, 'r1', opened.incarnation),
        robot='r1',
        settings={},
        opened=opened,
        clock=SimpleNamespace(now_ns=lambda: 0),
        transport=SimpleNamespace(send=lambda frames: None),
        make=make,
        disk=SmallDisk(tmp_path, 80),
    )
    notice = runtime.step([])[-1]
    runtime.close()
    assert not list(tmp_path.iterdir())
    assert 'no room' in notice.text and notice.text.endswith('this boot is not recorded')


def test_recording_does_not_overwrite_existing_file(tmp_path: Path) -> None:
    path = tmp_path / 'x.mcap'
    JournalWriter(path, '/a').close()
    with pytest.raises(FileExistsError):
        JournalWriter(path, '/a')


def test_recording_accepts_only_declared_types() -> None:
    values = Values(Restored)
    with pytest.raises(ValueFormError, match='cannot be serialized in a recording'):
        values.serialize(Path('x'))
    for data in ({'=': 'pathlib:Path', 'f': ['x']}, {'=': 'Entry', 'f': [1]}, {'x': 1}):
        with pytest.raises(ValueFormError):
            values.deserialize(data)


def test_frames_sent_during_disk_stall_are_replayed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Frames that the standby thread sends during a slow write are replayed correctly."""
    studio = Studio(tmp_path, monkeypatch)
    world, robot = studio.swarm.world, 'r1'
    recorded, disk = world.runtime(robot), world.disk(robot)
    assert recorded is not None and disk.crash_at is not None
    pass_disk = disk.crash_at
    spoken: list[DurabilityPoint] = []

    def speak(point: DurabilityPoint, persist: Persist | None) -> bool:
        if point is DurabilityPoint.MID_WRITE:
            recorded.send_keepalive()
            spoken.append(point)
        return pass_disk(point, persist)

    disk.crash_at = speak
    studio.swarm.elect()
    studio.swarm.propose('r2', 'go')
    studio.swarm.run(1.0)
    world.leave(robot)
    assert len(spoken) > 1
    (path,) = [path for path in studio.configs if path.name.startswith(robot)]
    replayed = studio.replay(path)
    assert replayed.whole and replayed.divergence is None
