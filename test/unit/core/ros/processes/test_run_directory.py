"""The directory of a run outlasts the cleaning of /tmp, and does not outlast the next run."""

import os
import shutil
import subprocess
import sys
import tempfile

import pytest

from swarm_consensus.cli import up
from swarm_consensus.cli.main import main
from swarm_consensus.core.ros.processes.domains import lock_folder, reserve_domain_id
from swarm_consensus.core.ros.processes.run_directory import run_directory

CRASH = """
import os
from swarm_consensus.core.ros.processes.run_directory import run_directory
with run_directory() as directory:
    (directory / 'parameters').touch()
    os._exit(0)
"""


@pytest.fixture(autouse=True)
def temporary(tmp_path, monkeypatch):
    (directory := tmp_path / 'tmp').mkdir()
    monkeypatch.setattr(tempfile, 'tempdir', str(directory))
    monkeypatch.setenv('XDG_STATE_HOME', str(tmp_path / 'state'))
    return directory


def test_swarm_up_stores_no_files_in_tmp(tmp_path, temporary, monkeypatch):
    def run(self):
        assert not list(temporary.iterdir())
        assert list(tmp_path.glob('state/*/*/robot_1.consensus_node.yaml'))
        return 0

    monkeypatch.setattr(up.SwarmRun, 'run', run)
    (file := tmp_path / 'swarm.yaml').write_text('swarm: team\nrobots: 1\n')
    assert main(['up', str(file)]) == 0
    assert not list(tmp_path.glob('state/*/*'))


def test_a_run_removes_the_directories_of_crashed_runs_only():
    with run_directory() as running:
        subprocess.run([sys.executable, '-c', CRASH], check=True)
        assert len(list(running.parent.iterdir())) == 2
        with run_directory() as new:
            assert set(running.parent.iterdir()) == {running, new}


@pytest.mark.skipif(not shutil.which('systemd-tmpfiles'), reason='needs systemd-tmpfiles')
def test_systemd_tmpfiles_does_not_remove_run_directories_in_tmp(tmp_path, temporary):
    (tmp_path / 'state').write_text('not a directory')
    (rules := tmp_path / 'clean.conf').write_text(f'e {temporary} - - - 0\n')
    with run_directory() as directory, reserve_domain_id():
        assert directory.parent == temporary
        for each in (directory, temporary):
            (each / 'file').touch()
        subprocess.run(['systemd-tmpfiles', '--clean', rules], check=True)
        assert (directory / 'file').exists()
        assert list(lock_folder().iterdir())
        assert not (temporary / 'file').exists()


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0, reason='needs root')
def test_root_creates_nothing_in_the_state_directory_of_another_account(tmp_path, temporary):
    os.chown(tmp_path, 65534, 65534)
    with run_directory() as directory:
        assert directory.parent == temporary
    assert not (tmp_path / 'state').exists()
