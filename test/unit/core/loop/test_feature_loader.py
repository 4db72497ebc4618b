"""Tests that features are imported on first use and behave as if loaded at boot."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import fields
from random import Random
import subprocess
import sys
from typing import Any

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.builder import input_types
from swarm_consensus.core.loop.interface.feature_loader import request_types
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Notice, Output, RobotStatus, StatusReport
from swarm_consensus.core.loop.values.feature_values import FeatureInput
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.storage.memory import MemoryDisk
from swarm_consensus.core.storage.recovery import open_recovering
from swarm_consensus.features.admin.backup.runtime import BackupFeature
from swarm_consensus.features.agreed.runtime.feature import AgreedFeature
from swarm_consensus.features.event_log.messages import TrailRequest
from swarm_consensus.features.fleet.missions.messages import MissionRequest
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission
from swarm_consensus.features.fleet.missions.runtime.feature import MissionFeature
from swarm_consensus.features.fleet.missions.runtime.steps import StepsNotification
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.tasks.runtime.feature import TaskFeature
from swarm_consensus.features.keyvalue.protocol.operations import Grant, Put
from swarm_consensus.features.shared_state.messages import SharedRequest, SharedResponse
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.features.shared_state.runtime.feature import SharedFeature
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.trace import Trace

WRITE = SharedRequest(1, SharedOperation(Action.PUT, 'k', b'1'), SECOND)
TASK = TaskRequest(2, AddTask(Task('dig', 1.0, 2.0)), '', SECOND)
MISSION = MissionRequest(3, BeginMission('m', 'patrol', b'null'), '', SECOND)

# Prints the watched modules that an idle swarm has imported, then those that each request adds.
PROGRAM = """
import sys
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.simulation.world import World

def run(label):
    world.run(world.now_ns + 3_000_000_000)
    new = [name for name in sys.argv[1:] if 'swarm_consensus.' + name in sys.modules.keys() - seen]
    seen.update(sys.modules)
    print(label, *new)

def start(level=Level.COMMITTED, **more):
    policy = Policy('s', ('a', 'b'), 1, level, 2, 0.8, 0, 10**9, True, False, 0, 'linear', **more)
    robots = ('r1', 'r2', 'r3')
    return World(1, [RuntimeConfig('zoo', each, robots, (policy,)) for each in robots])

seen, world = set(), start()
run('idle')
from swarm_consensus.features.shared_state.messages import SharedReadRequest
world.put('r1', SharedReadRequest(1, 'k'))
run('shared_state')
from swarm_consensus.features.fleet.tasks.messages import TasksRequest
world.put('r1', TasksRequest(1))
run('tasks')
from swarm_consensus.features.fleet.missions.messages import MissionsRequest
world.put('r1', MissionsRequest(1, '', '', 0, 1))
run('missions')
from swarm_consensus.features.mapping.recall.messages import SketchSyncRequest
world.put('r1', SketchSyncRequest(1, 1))
run('recall')
from swarm_consensus.features.event_log.messages import TrailRequest
world.put('r1', TrailRequest())
run('event_log')
world = start(Level.AGREED)
run('agreed')
world = start(Level.FUSED, gossip=Gossip.AVERAGING)
run('averaging')
world = start(Level.FUSED, gossip=Gossip.ROBUST)
run('robust')
"""
LOADED_BY = {
    'idle': ['features.stop.runtime.feature', 'features.keyvalue.runtime'],
    'shared_state': ['features.shared_state.protocol.replica'],
    'tasks': [
        'features.fleet.tasks.runtime.feature',
        'features.fleet.tasks.protocol.allocation.bidder',
    ],
    'missions': [
        'features.fleet.missions.runtime.feature',
        'features.fleet.missions.engine.interpreter',
    ],
    'recall': ['features.mapping.recall.runtime', 'features.mapping.recall.protocol.team'],
    'event_log': ['features.event_log.runtime.trail'],
    'agreed': ['features.agreed.runtime.feature', 'features.agreed.protocol.agreement'],
    'averaging': ['core.decide.protocol.averaging'],
    'robust': ['core.decide.protocol.robust'],
}
# These have no idle state: the loader creates them only when they are in use.
ACTIVE_ONCE_LOADED = ('controls', 'rollout', 'work_record')
NEVER_LOADED = [
    f'features.{name}.runtime.feature' for name in ('models', 'mapping.objects', 'event_log')
]


def loaded(swarm: VirtualSwarm, kind: type[Feature]) -> list[str]:
    """Return the robots that have loaded a feature."""
    runtimes = {robot: swarm.world.runtime(robot) for robot in swarm.robots}
    return [robot for robot, each in runtimes.items() if each and each.features.loaded(kind)]


@pytest.mark.slow
def test_a_fresh_process_imports_each_feature_at_its_first_use() -> None:
    watched = [*NEVER_LOADED, *[name for names in LOADED_BY.values() for name in names]]
    done = subprocess.run([sys.executable, '-c', PROGRAM, *watched], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert {label: new for label, *new in map(str.split, done.stdout.splitlines())} == LOADED_BY


@pytest.mark.slow
@pytest.mark.parametrize(
    ('first', 'kind'), [(WRITE, SharedFeature), (TASK, TaskFeature), (MISSION, MissionFeature)]
)
def test_peers_load_feature_on_message_log_entry_snapshot_or_restart(
    first: Any, kind: type[Feature]
) -> None:
    swarm = VirtualSwarm(snapshot_entries=8, trailing_entries=2)
    swarm.elect()
    swarm.world.crash('r3')
    swarm.run(3.0)
    assert loaded(swarm, kind) == []
    swarm.world.put('r1', first)
    for number in range(20):
        swarm.change('r1', Put('k', b'%d' % number))
        swarm.run(0.1)
    assert loaded(swarm, kind) == ['r1', 'r2']
    swarm.world.start('r3')
    swarm.run(6.0)
    assert loaded(swarm, kind) == ['r1', 'r2', 'r3']
    swarm.world.crash('r3')
    swarm.world.start('r3')
    assert 'r3' in loaded(swarm, kind)


class Activity(Trace):
    """Also traces the findings, and the time of each step, which shows a needless timer."""

    def stepped(self, now_ns: int, robot: str, outputs: Sequence[Output]) -> None:
        super().stepped(now_ns, robot, outputs)
        findings = [each.status.findings for each in outputs if isinstance(each, StatusReport)]
        self.noted(now_ns, f'{robot} steps with {findings}')


class Eager(Activity):
    """Loads every feature that can be loaded as soon as a robot has booted."""

    def booted(self, now_ns: int, robot: str, runtime: RobotRuntime, restored: Any) -> None:
        super().booted(now_ns, robot, runtime, restored)
        for manifest in manifests():
            for part in manifest.runtime:
                if part.on_demand and manifest.name not in ACTIVE_ONCE_LOADED:
                    runtime.feature(manifest.load(part.reference))


def use_everything_late(observer: Observer) -> VirtualSwarm:
    swarm = VirtualSwarm(observer=observer)
    swarm.elect()
    # The lease makes committed time advance before the first task.
    swarm.change('r1', Grant(60_000))
    swarm.run(13.37)
    for robot, request in (
        ('r2', WorkerUpdate(Worker('r2', 0.0, 0.0))),
        ('r1', TASK),
        ('r3', WRITE),
        ('r1', TrailRequest()),
        ('r2', MISSION),
    ):
        swarm.world.put(robot, request)
        swarm.run(0.7)
    swarm.run(12.0)
    return swarm


def test_lazy_loading_changes_no_frame_write_output_or_timer() -> None:
    lazy = Activity()
    eager = Eager()
    swarm = use_everything_late(lazy)
    use_everything_late(eager)
    assert swarm.outputs('r1', StepsNotification)
    assert lazy.digest == eager.digest, 'a feature is active before its first use; see `dormant`'


@pytest.mark.parametrize(
    ('hook', 'planted'),
    [
        ('step', lambda self, ticked, now_ns, outputs: outputs.append(Notice('active'))),
        ('ticks_until_due', lambda self, now_ns: 1),
        ('findings', lambda self, now_ns: [Finding('active', 'active')]),
    ],
)
def test_comparison_detects_a_feature_that_is_active_once_loaded(
    hook: str, planted: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def idle_digest(trace: Activity) -> str:
        VirtualSwarm(1, observer=trace).run(5.0)
        return trace.digest

    assert idle_digest(Activity()) == idle_digest(Eager())
    monkeypatch.setattr(BackupFeature, hook, planted)
    assert idle_digest(Activity()) != idle_digest(Eager())


def test_idle_robot_loads_only_the_features_that_every_robot_needs() -> None:
    """The comparison with eager loading cannot detect a feature that always loads."""
    swarm = VirtualSwarm()
    swarm.elect()
    swarm.run(3.0)
    assert {
        manifest.name
        for manifest in manifests()
        for part in manifest.runtime
        if loaded(swarm, manifest.load(part.reference))
    } == {'keyvalue', 'stop'}


def test_first_write_after_lazy_load_does_not_wait_for_peers() -> None:
    swarm = VirtualSwarm()
    swarm.run(5.0)
    swarm.world.put('r1', WRITE)
    assert [each.status for each in swarm.outputs('r1', SharedResponse)] == [Status.DECIDED]


def test_declared_status_matches_idle_feature() -> None:
    swarm = VirtualSwarm(5, agreed_faults=2)
    runtime = swarm.world.runtime('r1')
    assert runtime is not None
    declared = runtime.features.idle_status
    assert declared.keys() <= {field.name for field in fields(RobotStatus)}
    core = runtime.feature(MissionFeature)._pauses._core
    assert declared == AgreedFeature(core).status() | TaskFeature(core).status()


def test_every_request_of_a_feature_is_declared() -> None:
    declared = input_types()
    for manifest in manifests():
        for part in manifest.runtime:
            assert issubclass(manifest.load(part.reference), Feature)
            assert all(map(manifest.owns, request_types(manifest, part.requests)))
    # A class with slots is created twice, so compare by name.
    defined = {each.__name__ for each in FeatureInput.__subclasses__()}
    of_a_station = {'OpenCall', 'AbandonCall'}
    assert defined - of_a_station <= {each.__name__ for each in declared}


def test_a_feature_that_is_not_configured_cannot_be_loaded() -> None:
    runtime = VirtualSwarm().world.runtime('r1')
    assert runtime is not None
    with pytest.raises(LookupError, match='no AgreedFeature'):
        runtime.feature(AgreedFeature)


def test_loader_rejects_unknown_feature_argument() -> None:
    host = VirtualSwarm().world._hosts['r1']
    opened = open_recovering(MemoryDisk(), robot='r1', now_ms=1)
    with pytest.raises(TypeError, match='no feature takes the arguments mission$'):
        RobotRuntime(
            host.config,
            clock=host.clock,
            transport=host,
            storage=opened.storage,
            incarnation=opened.incarnation,
            restored=opened.restored,
            random=Random(1),
            mission=None,
        )
