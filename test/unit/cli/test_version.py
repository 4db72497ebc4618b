"""`swarm --version`, and the commit that it prints."""

from __future__ import annotations

from pathlib import Path
import re
import shutil
import subprocess
import sys

import pytest
import rclpy

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.commit import commit
from swarm_consensus.core.radio.wire import frame


def printed(capsys: pytest.CaptureFixture[str]) -> list[str]:
    assert main(['--version']) == 0
    return capsys.readouterr().out.splitlines()


@pytest.mark.slow
def test_version_shows_package_commit_format_distribution_and_middleware(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv('ROS_DISTRO', raising=False)
    package, source, wire, ros, middleware = printed(capsys)
    manifest = (Path(__file__).resolve().parents[3] / 'package.xml').read_text()
    assert f'<version>{package.removeprefix("swarm_consensus ")}</version>' in manifest
    assert re.fullmatch(r'commit: ([0-9a-f]{7,}(-dirty)?|unknown)', source)
    assert wire == f'wire version: {frame.VERSION}'
    assert re.fullmatch(r'ROS distribution: [a-z]+ \(rclpy [\d.]+\)', ros)
    assert middleware == f'middleware: {rclpy.get_rmw_implementation_identifier()}'
    monkeypatch.setenv('ROS_DISTRO', 'lyrical')
    assert printed(capsys)[3].startswith('ROS distribution: lyrical ')


def test_version_works_without_ros(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, 'rclpy.utilities', None)
    assert printed(capsys)[3].startswith('ROS distribution: none')


@pytest.mark.skipif(shutil.which('git') is None, reason='git is not installed')
def test_version_commit_comes_from_the_checkout_or_the_build(tmp_path: Path) -> None:
    def git(*arguments: str) -> str:
        identity = ('-c', 'user.name=test', '-c', 'user.email=test@example.org')
        return subprocess.check_output(['git', *identity, *arguments], cwd=tmp_path, text=True)

    package, nested = tmp_path / 'package', tmp_path / 'install' / 'package'
    package.mkdir()
    nested.mkdir(parents=True)
    (package / 'module.py').write_text('')
    git('init', '--quiet')
    assert commit(package) == 'unknown'
    git('add', '.')
    git('commit', '--quiet', '--message', 'first')
    head = git('rev-parse', '--short', 'HEAD').strip()
    assert commit(package) == head
    (package / 'module.py').write_text('changed = True')
    assert commit(package) == f'{head}-dirty'
    assert commit(nested) == 'unknown'
    (nested / 'commit.txt').write_text('84d5733\n')
    assert commit(nested) == '84d5733'
