"""Robots name the differences between their files, their models and their versions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from random import Random

import numpy as np
import onnx
import pytest
from swarm_testing.onnx_models import linear_model
from swarm_testing.seeds import rest_in_soak, seeds
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus.core.health.finding import Finding, merge_findings
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.profile import (
    Profile,
    ProfileDigest,
    ProfilePart,
    ProfileRequest,
    decoded,
    encoded,
)
from swarm_consensus.core.members.comparison.installed import INSTALLED, installed
from swarm_consensus.core.radio.runtime.sender import Sender
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.consensus import ConsensusSettings
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.network import Faults

FILE = """\
swarm: zoo
robots: [r1, r2, r3]
consensus: {name_probe: 0}
streams: {notes: {copies: 2}}
subjects:
  path: {labels: [clear, blocked], confidence: 0.9}
"""
WITH_MODEL = FILE + 'inference: [{subject: path, model: eye.onnx}]\n'


def config_of(folder: Path, robot: str, text: str, **models: bytes) -> RuntimeConfig:
    """Return the settings of a robot that has its own directory, with only these models."""
    folder = folder / robot
    folder.mkdir(exist_ok=True)
    for name, content in models.items():
        (folder / f'{name}.onnx').write_bytes(content)
    swarm = parse_swarm(text, folder / 'swarm.yaml', robots=[robot])
    values = with_defaults(compose(swarm, robot)[0].parameters)
    found = installed(values) | {'version': '1.0.0', 'commit': 'abcdef0'}
    return robot_from(values | {INSTALLED: found})[0]


def started(configs: Sequence[RuntimeConfig], **options: object) -> VirtualSwarm:
    swarm = VirtualSwarm(len(configs), **options)
    for config in configs:
        swarm.world.crash(config.robot)
        swarm.world.configure(config.robot, lambda _, new=config: new)
        swarm.world.start(config.robot)
    swarm.run(3)
    return swarm


def findings(swarm: VirtualSwarm) -> tuple[Finding, ...]:
    """Return the findings of all robots, as the views show them."""
    running = filter(swarm.world.up, swarm.robots)
    return merge_findings(each for robot in running for each in swarm.status(robot).status.findings)


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> Counter[type]:
    """Count the copies of each type of message."""
    copies: Counter[type] = Counter()
    offer = Sender.offer

    def counting(self, message, to=(), *arguments, **options):
        copies[type(message)] += len(to) or len(self._config.robots) - 1
        return offer(self, message, to, *arguments, **options)

    monkeypatch.setattr(Sender, 'offer', counting)
    return copies


@pytest.mark.slow
@pytest.mark.parametrize(
    ('old', 'new', 'named'),
    [
        ('confidence: 0.9', 'confidence: 0.5', 'subjects.path.confidence is 0.5, not 0.9'),
        (
            'confidence: 0.9',
            'confidence: 0.9, quorum: 1',
            'subjects.path.quorum is 1, not majority',
        ),
        ('0.9', '0.9, level: fused', 'subjects.path.level is fused, not committed'),
        ('0.9', '0.9, keep: 60', 'subjects.path.keep is 60.0, not 0.0'),
        ('clear, blocked', 'blocked, clear', 'subjects.path.labels has another order'),
        ('  path:', '  way:', 'subjects also has way and lacks path'),
        ('copies: 2', 'copies: 3', 'streams.notes.copies is 3, not 2'),
        ('name_probe: 0', 'name_probe: 0, tasks_bundle_max: 2', 'tasks_bundle_max is 2, not 5'),
        ('name_probe: 0', 'name_probe: 0, agreed_window: 2', 'agreed_window is 2, not 4'),
    ],
)
def test_settings_mismatch_finding_names_key_and_robot(tmp_path, old, new, named) -> None:
    files = {'r1': FILE.replace(old, new), 'r2': FILE, 'r3': FILE}
    swarm = started([config_of(tmp_path, robot, text) for robot, text in files.items()])
    for robot in swarm.robots:
        (found,) = swarm.status(robot).status.findings
        assert found.code == 'settings-differ'
        assert found.text == f'the settings of r1 differ from those of r2 ({named})'


def test_robot_without_an_optional_key_is_reported(tmp_path) -> None:
    given = FILE.replace('0.9', '0.9, expires_after: 8')
    files = {'r1': FILE, 'r2': given, 'r3': given}
    swarm = started([config_of(tmp_path, robot, text) for robot, text in files.items()])
    for robot in swarm.robots:
        (found,) = swarm.status(robot).status.findings
        assert 'r1 differ from those of r2 (subjects.path.expires_after is 5.0, not 8' in found.text


PRINT_PROFILES = """
import dataclasses, sys
from swarm_consensus.core.loop.values.profile import encoded
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.simulation.robot_settings import settings_of

config = settings_of(load_swarm(sys.argv[1]))[0].config
print(encoded(dataclasses.replace(config.profile, policies=config.policies)))
print(encoded(config.policies))
"""


def test_roles_are_compared_but_member_keys_are_not() -> None:
    given = {'roles': ['pilot'], 'role.pilot.rights': ['look'], 'members': ['ann']}
    compared = ConsensusSettings.compared_values(with_defaults(given))
    assert (compared['roles.pilot.rights'], compared['members.ann.role']) == (('look',), 'robot')
    assert not {'members', 'members.ann.key'} & compared.keys()


@pytest.mark.slow
def test_finding_clears_when_robot_restarts_with_matching_file(tmp_path) -> None:
    files = {'r1': FILE, 'r2': FILE, 'r3': FILE.replace('0.9', '0.5')}
    swarm = started([config_of(tmp_path, robot, text) for robot, text in files.items()])
    assert findings(swarm)
    swarm.world.crash('r3')
    swarm.world.configure('r3', lambda _: config_of(tmp_path, 'r3', FILE))
    swarm.world.start('r3')
    swarm.run(2)
    assert not findings(swarm)


@pytest.mark.slow
def test_per_robot_settings_are_neither_reported_nor_sent(tmp_path, sent) -> None:
    own = 'weight: 0.5, priority: 3, election_ticks: 50, tasks_duty: 9, memory: true, tracks: true'
    other = FILE.replace('name_probe: 0', f'name_probe: 0, {own}') + 'storage: {folder: here}\n'
    other = other.replace('copies: 2', 'copies: 2, bytes_max: 5 MB').replace('0.9', '0.90')
    other = other.replace('  path:', '  way: {}\n  path:')
    files = {'r1': f'{FILE}  way: {{level: committed}}\n', 'r2': other, 'r3': other}
    assert not findings(started([config_of(tmp_path, r, text) for r, text in files.items()]))
    assert not sent[ProfileRequest]


@pytest.mark.slow
@pytest.mark.parametrize(('name', 'entry'), [('eye', 'eye.onnx'), ('new', 'inference[0].model')])
def test_model_hash_mismatch_is_reported(tmp_path, name, entry) -> None:
    configs = [config_of(tmp_path, robot, WITH_MODEL, eye=b'a') for robot in ('r1', 'r2')]
    configs.append(config_of(tmp_path, 'r3', WITH_MODEL.replace('eye', name), **{name: b'b'}))
    (found,) = findings(started(configs))
    assert found.code == 'models-differ'
    hashes = 'sha256:3e23e8160039, on r1 sha256:ca978112ca1b'
    assert found.text == f'the models of r3 differ ({entry} is {hashes})'


def test_other_external_weights_are_reported(tmp_path) -> None:
    configs = []
    for robot, gain in (('r1', 1), ('r2', 1), ('r3', 2)):
        (tmp_path / robot).mkdir()
        weights = np.full((200, 2), gain, np.float32)
        path = str(linear_model(tmp_path / robot / 'eye.onnx', [1, 200], weights))
        onnx.save(onnx.load(path), path, save_as_external_data=True, location='eye.data')
        configs.append(config_of(tmp_path, robot, WITH_MODEL))
    (found,) = findings(started(configs))
    assert found.text.startswith('the models of r3 differ (eye.onnx (eye.data) is sha256:')


@pytest.mark.slow
@pytest.mark.parametrize('content', [b'big', b'other'])
def test_models_missing_on_other_robots_are_not_a_mismatch(tmp_path, content) -> None:
    robots = (
        'r1, {name: r2, inference: {model: big.onnx}}, {name: r3, inference: {model: big.onnx}}'
    )
    text = WITH_MODEL.replace('r1, r2, r3', robots)
    models = {'r1': {'eye': b'eye'}, 'r2': {'big': b'big'}, 'r3': {'big': content}}
    found = findings(started([config_of(tmp_path, r, text, **own) for r, own in models.items()]))
    assert [each.code for each in found] == ([] if content == b'big' else ['models-differ'])


@pytest.mark.parametrize(
    ('version', 'commit', 'differs'),
    [('1.1.0', '', True), ('1.0.0', '1234567', True), ('1.0.0', '', False)],
)
def test_version_mismatch_is_reported(version: str, commit: str, differs: bool) -> None:
    own = {'r2': {'profile': Profile(version, commit)}}
    swarm = VirtualSwarm(3, profile=Profile('1.0.0', 'abcdef0'), own=own)
    swarm.run(3)
    release = f'{version} {commit}'.strip()
    text = f'the version of r2 ({release}) differs from that of r1 (1.0.0 abcdef0)'
    assert [each.text for each in findings(swarm)] == [text] * differs


@pytest.mark.slow
@seeds(8)
def test_a_large_profile_arrives_despite_loss(seed: int) -> None:
    settings = {f'subjects.subject_{n}.confidence': 0.5 for n in range(1000)}
    own = {'r3': {'profile': Profile(settings=settings | {'voters_max': 3})}}
    usual = Profile(settings=settings | {'voters_max': 5})
    swarm = VirtualSwarm(3, seed, Faults(loss=0.2, duplication=0.1), profile=usual, own=own)
    swarm.run(15)
    assert all('voters_max is 3' in swarm.status(r).status.findings[0].text for r in swarm.robots)


@pytest.mark.slow
@pytest.mark.parametrize('size', rest_in_soak([8, 16]))
def test_large_swarm_detects_learner_mismatch_with_neighbor_only_traffic(size, sent) -> None:
    own = {f'r{size}': {'profile': Profile(settings={'voters_max': 3})}}
    swarm = VirtualSwarm(size, crowd=True, profile=Profile(settings={'voters_max': 5}), own=own)
    swarm.run(8)
    (found,) = findings(swarm)
    assert f'r{size} differ' in found.text
    sent.clear()
    swarm.run(30)
    assert 0 < sent[ProfileDigest] <= 4 * size
    assert not sent[ProfileRequest] and not sent[ProfilePart]


@seeds(8)
def test_corrupt_profile_is_decoded_or_rejected_cleanly(seed: int) -> None:
    random = Random(seed)
    policies = policy(3), policy(3, name='sign', expires_after_ns=5, keep_ns=7)
    whole = Profile('1.0.0', 'abcdef0', {'robots': ('r1',), 'a': 1.5}, {'m': 'ab'}, policies)
    assert decoded(encoded(whole)) == whole
    refused = 0
    for _ in range(200):
        data = bytearray(encoded(whole))
        data[random.randrange(len(data))] = random.randrange(256)
        try:
            decoded(bytes(data))
        except ValueError:
            refused += 1
    assert refused


def test_a_peer_with_a_policy_that_cannot_be_applied_is_not_compared() -> None:
    swarm = VirtualSwarm(3, own={'r3': {'policies': (replace(policy(3), fusion='newer'),)}})
    swarm.run(3)
    assert [each.code for each in swarm.status('r1').status.findings] == ['versions-differ']
