"""The reader, the checks, `compose` and the generated files follow the manifests."""

from __future__ import annotations

from collections.abc import Iterator
import copy
from importlib.util import find_spec
from pathlib import Path

import pytest

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.manifest import Executable, Manifest, all_manifests, executables
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings import schema
from swarm_consensus.core.settings.draft import SwarmDraft
from swarm_consensus.core.settings.names.topics import NAMES
from swarm_consensus.core.settings.problems import Problem, SwarmFileError
from swarm_consensus.core.settings.reference.default_yaml import default_yaml
from swarm_consensus.core.settings.swarm_checks import rule_warnings
from swarm_consensus.core.settings.swarm_file import parse_swarm

HEAD = 'swarm: team\nrobots: [a, {name: b, horn: {volume: 3}}]\n'


def _not_too_loud(draft: SwarmDraft) -> Iterator[Problem]:
    volume = draft.common.sections['horn'].get('volume')
    if volume is not None and volume.value == 11:
        yield Problem(volume.line, 'too loud')


class HornManifest(Manifest):
    def load(self, reference: str) -> schema.YamlSchema:
        parameters = (Parameter('enabled', False, 'Runs it.'), Parameter('volume', 1, 'Volume.'))
        section = schema.RobotSection(
            'horn', 'A horn.', parameters, executable='horn_node', switch=('enabled', True)
        )
        return schema.YamlSchema(sections=(section,), checks=(_not_too_loud,))


@pytest.fixture
def only_a_horn(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Replace the schemas of all manifests with that of one new feature."""
    horn = HornManifest(name='horn', schema='checks:SCHEMA')
    monkeypatch.setattr(schema, 'all_manifests', lambda: (horn,))
    monkeypatch.setitem(executables(), 'horn_node', (horn, Executable('horn_node', 'node')))
    schema.schemas.cache_clear()
    schema.sections.cache_clear()
    yield
    schema.schemas.cache_clear()
    schema.sections.cache_clear()


@pytest.mark.usefixtures('only_a_horn')
def test_a_manifest_adds_a_section_a_check_and_a_node() -> None:
    swarm = parse_swarm(HEAD + 'horn: {enabled: true, volume: 2}', 'swarm.yaml')
    horns = [spec.parameters for spec in compose(swarm) if spec.executable == 'horn_node']
    assert horns == [robot.horn for robot in swarm.robots] == [{'volume': 2}, {'volume': 3}]
    assert '\nhorn:\n' in default_yaml()
    with pytest.raises(SwarmFileError, match='swarm.yaml:3: too loud'):
        parse_swarm(HEAD + 'horn: {volume: 11}', 'swarm.yaml')


@pytest.mark.usefixtures('only_a_horn')
@pytest.mark.parametrize('key', ['velocity_gate', 'memories', 'inference', 'simulation'])
def test_core_schema_has_no_feature_sections(key: str) -> None:
    with pytest.raises(SwarmFileError, match=f'{key}: unknown key'):
        parse_swarm(f'{HEAD}{key}:', 'swarm.yaml')


def test_swarm_config_can_be_copied_and_rejects_unknown_attributes() -> None:
    swarm = parse_swarm('swarm: team\nrobots: 1\nstreams: {a: {copies: 1}}', 'swarm.yaml')
    assert copy.deepcopy(swarm).streams == {'a': {'copies': 1}}
    assert not hasattr(swarm, 'stream')


def test_an_incomplete_private_area_does_not_break_the_warnings() -> None:
    content = 'consensus: {memory: true}\nmemories: {note: {private_area: [0, 1]}}'
    assert rule_warnings(parse_swarm(f'swarm: team\nrobots: 1\n{content}', Path('s.yaml'))) == []


def test_executables_name_existing_modules_validators_and_ros_names() -> None:
    keys = {name.key for name in NAMES}
    assert len(keys) == len(NAMES)
    for manifest in all_manifests():
        for each in manifest.executables:
            assert find_spec(manifest.module_name(each.module)), each.name
            assert not each.validator or callable(manifest.load(each.validator))
            assert keys >= {*each.publishes, *each.subscribes, *each.services}, each.name
