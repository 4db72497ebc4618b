"""Tests of `--dashboard` for the in-process simulation, and of the dashboard's child process."""

from __future__ import annotations

from collections.abc import Iterator
import json
from pathlib import Path
import socket
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest
from swarm_testing.dashboard import collections
from swarm_testing.patience import WAIT_S

from swarm_consensus.cli._support import dashboard_flag
from swarm_consensus.cli._support.simulation_dashboard import watched_simulation
from swarm_consensus.cli._support.simulation_source import SimulationSource
from swarm_consensus.cli.dashboard import TOKEN_VARIABLE
from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.missions.messages import MissionRequest
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.missions import Mission, Registry
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import RobotSettings, settings_of
from swarm_consensus.simulation.synthetic_beliefs import SyntheticBeliefs
from swarm_consensus.views.console.scene import SimulationScene
from swarm_consensus.views.live.access import Access

FILE = """
swarm: team
robots: 3
consensus: {name_probe: 0}
subjects:
  sign: {labels: [stop, yield, go]}
"""
SETTINGS = settings_of(parse_swarm(FILE, 'swarm.yaml'))


@pytest.fixture
def taken_port(monkeypatch: pytest.MonkeyPatch) -> Iterator[int]:
    """Make the dashboard's usual port one that is in use."""
    with socket.create_server((dashboard_flag.HOST, 0)) as server:
        monkeypatch.setattr(dashboard_flag, 'PORT', server.getsockname()[1])
        yield server.getsockname()[1]


async def nothing(_mission: Mission, _argument: Any) -> object:
    return 'done'


def read(url: str) -> Any:
    with urlopen(url, timeout=WAIT_S) as response:
        return json.load(response)


@pytest.mark.slow
def test_simulation_dashboard_shows_swarm_state_and_is_read_only() -> None:
    registry = Registry({'nothing': nothing}, {})
    swarm = InProcessSwarm([RobotSettings(each.config, None, registry) for each in SETTINGS])
    scene = SimulationScene(poses={'robot_2': (1.0, 2.0, 0.5)}, workers=('robot_2',))
    with watched_simulation(swarm, 0, 1e6, lambda: scene) as address:
        leader = swarm.run_until_led()
        SyntheticBeliefs(swarm, SETTINGS[0].config.policies, seed=1).show(5.0)
        swarm.put(leader, TaskRequest(1, AddTask(Task('look', 3.0, 4.0)), '', 2 * SECOND))
        swarm.put(leader, MissionRequest(2, BeginMission('m', 'nothing', b'0'), '', 2 * SECOND))
        for _ in range(6):
            swarm.put('robot_2', WorkerUpdate(Worker('robot_2', 1.0, 2.0)))
            swarm.run(1.0)
        first_screen, consensus = collections(address), collections(address, 'changes/consensus')
        (task,), (mission,) = (read(f'{address}api/{x}')['items'] for x in ('tasks', 'missions'))
        assert read(f'{address}api/access')['read_only']
        with pytest.raises(HTTPError) as refused:
            urlopen(Request(f'{address}v1/fleet/stop', b'{}'), timeout=WAIT_S)
        with refused.value:
            assert refused.value.status == 401
    assert first_screen['swarm']['']['leader'] == leader
    assert [row['heard'] for row in first_screen['robots'].values()] == [True] * 3
    assert {robot: (x['x'], x['y']) for robot, x in first_screen['poses'].items()} == {
        'robot_2': (1.0, 2.0)
    }
    assert (task['task'], task['status'], task['robots']) == ('look', 'STARTED', ['robot_2'])
    assert (mission['mission'], mission['status']) == ('m', 'COMPLETED')
    assert any(len(line['known_by']) == 3 for line in consensus['decisions'].values())


def test_simulation_dashboard_shows_a_crashed_robot_as_unreachable() -> None:
    swarm = InProcessSwarm(SETTINGS)
    source = SimulationSource(swarm)
    swarm.run_until_led()
    swarm.crash('robot_1')
    swarm.run(4.0)
    assert [row.heard for row in source.look().robots] == [False, True, True]


@pytest.mark.slow
def test_dashboard_flag_prints_a_url_and_does_not_change_the_result(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], taken_port: int
) -> None:
    file = tmp_path / 'swarm.yaml'
    file.write_text(FILE)
    words = ['sim', str(file), '--seconds', '5', '--loss', '0.1']
    assert main(words) == 0
    _speed, *plain = capsys.readouterr().out.splitlines()
    assert main([*words, '--dashboard', '--factor', '1000']) == 0
    address, _speed, *watched = capsys.readouterr().out.splitlines()
    assert address.startswith('dashboard: http://127.0.0.1:') and f':{taken_port}/' not in address
    assert watched == plain
    assert main([*words, '--dashboard', '--factor', '0']) == 2
    assert '--factor is 0' in capsys.readouterr().err


def test_dashboard_token_is_in_the_url_but_not_in_process_arguments(taken_port: int) -> None:
    command, address = dashboard_flag.dashboard_command('team')
    token = address.partition('#token=')[2]
    assert Access(command.environment[TOKEN_VARIABLE]).allows(f'Bearer {token}')
    assert token not in ' '.join(command.arguments)
    port = command.arguments[command.arguments.index('--port') + 1]
    assert f':{port}/' in address and int(port) != taken_port


@pytest.mark.parametrize(('options', 'surveys'), [({}, 1), ({'refresh_s': 0.0}, 21)])
def test_wall_time_triggers_a_survey_only_on_request(options: Any, surveys: int) -> None:
    swarm = InProcessSwarm(SETTINGS)
    calls = []
    with watched_simulation(swarm, 0, 1e6, lambda: calls.append(1) or SimulationScene(), **options):
        swarm.run(0.2)
    assert len(calls) == surveys


@pytest.mark.slow
def test_simulation_dashboard_has_the_routes_only_with_right_of_way(repository: Path) -> None:
    site = f'site: {{map: {repository}/worlds/two_rooms/map.yaml, right_of_way: true}}'
    for text, problems in ((FILE, [None, None]), (FILE + site, ['', 'robot_3 has no quorum'])):
        swarm = InProcessSwarm(settings_of(parse_swarm(text, 'swarm.yaml')))
        source = SimulationSource(swarm)
        swarm.run_until_led()
        for crashed, problem in zip(((), ('robot_1', 'robot_2')), problems, strict=True):
            for robot in crashed:
                swarm.crash(robot)
            swarm.run(6.0)
            source.show(SimulationScene())
            listing = source.look().right_of_way
            assert (listing and listing.problem) == problem
