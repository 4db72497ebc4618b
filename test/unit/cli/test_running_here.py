"""Real and simulated robots of one file have their own storage, and never run at the same time."""

import os

import pytest

from swarm_consensus.cli._support.running import already_running
from swarm_consensus.core.ros.node.consensus_settings import folder_from
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.storage.folder import FolderLock, make_folder


@pytest.mark.parametrize('storage', ['', 'storage: {folder: state}'])
@pytest.mark.parametrize('is_simulated', [False, True])
def test_start_finds_a_robot_in_the_other_storage(storage, is_simulated, tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_STATE_HOME', str(tmp_path))
    swarm = parse_swarm(f'swarm: s\nrobots: [a]\n{storage}', tmp_path / 'swarm.yaml')
    values = {'swarm': 's', 'robot': 'a', 'storage_folder': swarm.storage_folder}
    folder = folder_from(values, is_simulated=is_simulated)
    make_folder(folder)
    assert not folder_from(values, is_simulated=not is_simulated).parent.exists()
    specs = compose(swarm, use_sim_time=not is_simulated)
    lock = FolderLock(folder, 'a')
    assert f'(consensus_node: {os.getpid()})' in already_running(swarm, specs)
    lock.release()
    assert not already_running(swarm, specs)
