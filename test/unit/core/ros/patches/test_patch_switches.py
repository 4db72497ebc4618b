"""One variable switches each patch off."""

from pathlib import Path

import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.core.ros.patches import catalog
from swarm_consensus.core.ros.processes.middleware import link_names_interface
from swarm_consensus.core.settings.network_parameters import NetworkSettings


def test_only_the_named_patches_are_off(monkeypatch):
    monkeypatch.setenv(catalog.OFF_VARIABLE, 'machine-id, clock-range,')
    catalog.check_patch_names()
    off = [patch for patch in catalog.PATCHES if not patch.is_enabled]
    assert off == [catalog.MACHINE_ID, catalog.CLOCK_RANGE]


def test_command_rejects_an_unknown_name(monkeypatch, capsys):
    monkeypatch.setenv(catalog.OFF_VARIABLE, 'machine_id')
    assert main(['check', 'swarm.yaml']) == 2
    assert "unknown patch 'machine_id'; the names are all, machine-id" in capsys.readouterr().err


def test_each_declared_patch_has_a_switch_in_the_directory():
    source = ''.join(file.read_text() for file in Path(catalog.__file__).parent.glob('*.py'))
    names = [name for name, patch in vars(catalog).items() if isinstance(patch, catalog.Patch)]
    assert len(names) == len(catalog.PATCHES)
    assert [name for name in names if f'{name}.is_enabled' not in source] == []


@pytest.mark.parametrize(
    ('link', 'rmw', 'interface', 'is_needed'),
    [
        ('shared', 'fastrtps', 'wlan0', True),
        ('private', 'zenoh', 'wlan0', True),
        ('private', 'cyclonedds', 'wlan0', False),
        ('zenoh', 'fastrtps', 'wlan0', False),
        ('shared', 'fastrtps', 'lo', False),
        ('shared', 'fastrtps', '', False),
    ],
)
def test_machine_id_matters_only_for_fast_dds_on_an_interface(link, rmw, interface, is_needed):
    network = NetworkSettings(
        discovery='subnet', link=link, middleware=f'rmw_{rmw}_cpp', interface=interface
    )
    assert link_names_interface(network) == is_needed
