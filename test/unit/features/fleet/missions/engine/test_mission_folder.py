"""Mission modules beside swarm.yaml."""

import sys

import pytest
from swarm_testing.commands import swarm

from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.simulation.robot_settings import settings_of

CODE = 'async def job(mission, given):\n    return 1\n'


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, 'path', [*sys.path])

    def write(module, entry):
        (tmp_path / f'{module}.py').write_text(CODE)
        (tmp_path / 'swarm.yaml').write_text(f'swarm: s\nrobots: 1\nconsensus: {{{entry}}}\n')
        return tmp_path / 'swarm.yaml'

    yield write
    sys.modules.pop('beside_file', None)


def test_check_finds_a_module_beside_the_file(project):
    code, _, errors = swarm('check', str(project('beside_file', "missions: ['beside_file:job']")))
    assert code == 0 and 'beside_file' not in errors, errors


def test_simulation_finds_a_module_beside_the_file(project):
    settings_of(load_swarm(project('beside_file', "missions: ['beside_file:job']")))
    assert 'beside_file' in sys.modules


def test_installed_module_is_not_shadowed_and_check_says_so(project):
    file = project('shlex', "activities: ['shlex:split']")
    code, _, errors = swarm('check', str(file))
    assert code == 0 and f'not from {file.parent}/shlex.py' in errors, errors
    code, _, errors = swarm('check', str(project('colorsys', "missions: ['colorsys:job']")))
    assert code == 2 and f"no attribute 'job' in {sys.modules['colorsys'].__file__}" in errors
    assert str(file.parent) not in sys.modules['colorsys'].__file__
