"""Robots and a station on hosts of their own, with keys, used as an operator would use them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
import json
from pathlib import Path
import re
import sys
import time
from typing import Any

import numpy as np
import pytest
from swarm_testing import robot_body, snapshot_dashboard
from swarm_testing.browser import browser_page, find_browser, keep_screenshot
from swarm_testing.capture import captured
from swarm_testing.fleet import on_hosts
from swarm_testing.keyed_swarm import OPERATOR, write_keys_section
from swarm_testing.namespaces import Hosts, Namespaces
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import IN_CONTACT, RobotProcesses
import yaml

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.examples.demo.digits import TrainedModel, train
from swarm_consensus.examples.demo.show import DemoOptions, swarm_yaml
from swarm_consensus.examples.demo.views import look, scene_of, view_of

Picture = dict[str, Any]
SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
FETCH = 'swarm_consensus.examples.fetch_mission'
ROBOTS = 5
PORT = 8080
STOP_S = 3.0
# A name in a robot's namespace, with its DDS prefix if it has one, or one that every graph has.
GRAPH_NAME = re.compile(
    rb'(?:r[tqr])?/robot_\d/\w+|rt/(?:rosout|parameter_events|diagnostics)|dear diary'
)
# One command may stop the fleet at several robots, each with a name of its own.
STOP_NAME = re.compile(r'(?:robot_\d:\d+#\d+(?:, )?)+')
# Fields of the picture that differ between two runs; only their types must be equal.
MEASURED = {
    *('age_s', 'time_ns', 'latency_s', 'old_s', 'rate_hz', 'round_trip_s', 'loss_in', 'loss_out'),
    *('term', 'index', 'commit_index', 'applied_index', 'lag', 'proposer', 'worker', 'health'),
    *('bytes_per_second', 'one_copy_bytes_per_second', 'waiting_bytes', 'coalesced', 'probability'),
    *('added_s', 'since_s', 'history_length', 'incarnation', 'why', 'oldest_age_s', 'asked_s'),
}


class Site:
    """Robots on the first hosts, and the operator's laptop on the last."""

    def __init__(
        self, processes: ProcessGroup, hosts: Hosts, folder: Path, content: dict[str, Any]
    ) -> None:
        self.robots = [f'robot_{number}' for number in range(1, hosts.count)]
        self.hosts, self.laptop = hosts, hosts.count - 1
        self._processes, self._folder = processes, folder
        folder.mkdir(exist_ok=True)
        self.file = folder / 'swarm.yaml'
        keys = write_keys_section(folder, content['swarm'], self.robots, {OPERATOR: 'operator'})
        self.file.write_text(yaml.safe_dump(content, sort_keys=False) + keys)
        options = ('--ready-timeout', '0', '--no-respawn')
        self._up = RobotProcesses.from_swarm_up(processes, self.robots, self.file, *options)

    def start(self, host: int, *words: str) -> Process:
        with self.hosts.entered(host):
            return self._processes.start([*SWARM, *words], f'{words[0]} on host {host}')

    def start_robot(self, robot: str) -> Process:
        return self._up.start(robot, hosts=self.hosts)

    def end_robot(self, robot: str) -> None:
        assert self._up[robot].interrupt() == 0

    def start_bodies(self) -> None:
        """Start each robot's own nodes, in the environment of its graph."""
        graph = node_commands(compose(load_swarm(self.file)), self._folder)[0].environment
        for host, robot in enumerate(self.robots):
            command = [sys.executable, '-P', robot_body.__file__, robot, str(host)]
            environment = {**(self._processes.environment or {}), **graph}
            with self.hosts.entered(host):
                self._processes.start([*command, str(self._folder)], f'{robot}/body', environment)

    def run(self, *words: str, code: int = 0, timeout_s: float = 60.0) -> str:
        """Run a verb on the laptop, and return its output."""
        process = self.start(
            self.laptop, *words, '--swarm-file', str(self.file), '--timeout', str(timeout_s)
        )
        assert process.wait() == code, process.output
        return process.output

    def stop(self) -> None:
        """Stop the fleet. Without velocity gates, the verb waits in vain for its whole timeout."""

        def reported() -> bool:
            output = self.run('stop', code=1, timeout_s=STOP_S)
            return all(re.search(f'{robot} +unknown: stopped', output) for robot in self.robots)

        wait_until(reported)

    def start_dashboard(self) -> None:
        token = ('--token-file', str(self._folder / 'token'))
        command = [sys.executable, '-P', snapshot_dashboard.__file__, 'dashboard', str(self.file)]
        with self.hosts.entered(self.laptop):
            dashboard = self._processes.start([*command, '--port', str(PORT), *token], 'dashboard')
        dashboard.wait_for_output('http://127.0.0.1:')

    def http(self, path: str, **fields: object) -> dict[str, Any]:
        """Ask the dashboard; with fields, as a POST."""
        token = (self._folder / 'token').read_text().strip()
        headers = {'Authorization': f'Bearer {token}', 'Content-Type': 'application/json'}
        with self.hosts.entered(self.laptop):
            connection = HTTPConnection('127.0.0.1', PORT, timeout=WAIT_S)
            connection.connect()
        try:
            body = json.dumps(fields) if fields else None
            connection.request('POST' if fields else 'GET', path, body, headers)
            return dict(json.load(connection.getresponse()))
        finally:
            connection.close()

    def picture(self, wanted: Callable[[Picture], object]) -> Picture:
        """Return the first picture that satisfies `wanted`."""
        return wait_until(lambda: self.http('/api/snapshot'), wanted)

    def together(self, picture: Picture) -> bool:
        """Return whether the dashboard hears all robots, and they follow one leader."""
        rows = [(r['heard'], r['state'], r['leader'], r['has_quorum']) for r in picture['robots']]
        return rows == [(True, 'alive', picture['leader'], True)] * len(self.robots)

    def propose(self, choice: str, robot: str) -> None:
        path = f'/v1/decisions/mode?robot={robot}'
        wait_until(lambda: self.http(path, choice=choice).get('status') == 'DECIDED')

    def show(self, model: TrainedModel, number: int) -> None:
        """Show the demo's sign to all cameras, and wait until all robots know the decision."""
        views, random = self._folder / 'views', np.random.default_rng(number)
        views.mkdir()
        for index, robot in enumerate(self.robots):
            np.save(views / robot, look(scene_of(model.signs[number]), view_of(index), random))
        views.rename(self._folder / f'sign{number}')
        wanted = [f'sign/sign{number}', self.robots, self.robots]
        self.picture(
            lambda p: wanted in [[d['subject'], d['voters'], d['known_by']] for d in p['decisions']]
        )


def demo_site(
    processes: ProcessGroup, hosts: Hosts, folder: Path, model: TrainedModel, link: str
) -> Site:
    """Start the demo's swarm, with a mission, and a station if the link needs one."""
    content = yaml.safe_load(swarm_yaml(DemoOptions(hosts.count - 1, 0, 0.0, 0, folder), model, 0))
    content['network'] |= {'link': link, 'discovery': 'subnet', 'open': link == 'shared'}
    content['inference'][0]['model'] = str(model.path)
    # With the evidence of all robots, each run makes the same decisions.
    content['subjects']['sign'] |= {'quorum': 'all', 'deadline': WAIT_S, 'confidence': 0.3}
    content['subjects']['mode'] = None
    content['consensus'] = {
        'objects': True,
        'missions': [f'{FETCH}:fetch'],
        'activities': [f'{FETCH}:{name}' for name in ('drive', 'grip', 'release')],
        # The machine may be busy, and a second election would show in the picture.
        'election_ticks': 100,
    }
    site = Site(processes, hosts, folder, content)
    for robot in site.robots:
        site.start_robot(robot)
    site.start_bodies()
    if link != 'shared':
        station = site.start(site.laptop, 'station', str(site.file))
        station.wait_for_output(f'mirrors {", ".join(site.robots)}')
    return site


def work_until_stopped(site: Site, model: TrainedModel) -> None:
    """Decide, run a mission, add a task and stop the fleet; the dashboard must show it all."""
    site.start_dashboard()
    site.picture(site.together)
    for number in range(2):
        site.show(model, number)
    site.propose('search', 'robot_3')
    order = json.dumps({'item': 'box', 'shelf': 1.0, 'dock': 1.0})
    site.run('missions', 'begin', 'errand', 'fetch', order, '--robot', 'robot_2')
    site.run('missions', 'signal', 'errand', 'taken', '--robot', site.robots[-2])
    assert 'delivered' in site.run('missions', 'wait', 'errand', '--robot', site.robots[-1])
    site.run('tasks', 'add', 'weld', '3', '4', '--capability', 'torch', '--robot', 'robot_1')
    wait_until(lambda: site.http('/v1/leader', target='robot_1').get('leader') == 'robot_1')
    site.stop()
    site.picture(
        lambda p: (
            site.together(p)
            and p['leader'] == p['work']['robot'] == 'robot_1'
            and p['stops']
            and p['work']['tasks']
            and [each['label'] for each in p['objects']] == ['box']
            and len(p['places']) == len(p['detectors']) == len(site.robots)
            and not any(belief['fresh'] for belief in subject(p, 'sign/sign0')['beliefs'])
        )
    )


def subject(picture: Picture, name: str) -> dict[str, Any]:
    return next(each for each in picture['subjects'] if each['subject'] == name)


def steady_fields(site: Site) -> dict[str, object]:
    """Return the fields of the picture once they have not changed for three seconds."""

    def before_and_after() -> tuple[dict[str, object], dict[str, object]]:
        before = fields_of(site.http('/api/snapshot'))
        time.sleep(3.0)
        return before, fields_of(site.http('/api/snapshot'))

    return wait_until(before_and_after, lambda both: both[0] == both[1])[0]


def fields_of(picture: Picture) -> dict[str, object]:
    """Return each field of a picture by its path, without what differs between two runs."""

    def leaves(value: Any, path: str) -> Iterator[tuple[str, object]]:
        if value and isinstance(value, (dict, list)):
            for key, each in value.items() if isinstance(value, dict) else enumerate(value):
                yield from leaves(each, f'{path}/{key}')
        elif path.rpartition('/')[2] in MEASURED or '/covariance/' in path:
            yield path, type(value).__name__
        elif isinstance(value, str):
            yield path, STOP_NAME.sub('STOP', value)
        else:
            yield path, round(value, 4) if isinstance(value, float) else value

    # The links are sorted by their measured quality.
    rows = sorted(picture['link_rows'], key=lambda row: (row['robot'], row['peer']))
    # A shared graph is open, and says so.
    for key in ('alarms', 'findings'):
        picture = {**picture, key: [x for x in picture[key] if 'swarm is open' not in str(x)]}
    return dict(leaves({**picture, 'link_rows': rows, 'stops': bool(picture['stops'])}, ''))


def graph_names(packets: list[bytes]) -> set[bytes]:
    return {name for packet in packets for name in GRAPH_NAME.findall(packet)}


@contextmanager
def watched_hosts(processes: ProcessGroup, robots: int) -> Iterator[tuple[Hosts, list[bytes]]]:
    with on_hosts(processes, Namespaces(robots + 1)) as hosts, captured(hosts) as packets:
        yield hosts, packets


@pytest.fixture(scope='module')
def model(tmp_path_factory: pytest.TempPathFactory) -> TrainedModel:
    return train(tmp_path_factory.mktemp('model'), 1)


_SHARED: dict[str, object] = {}


@pytest.fixture
def on_a_shared_graph(
    processes: ProcessGroup, tmp_path: Path, model: TrainedModel
) -> dict[str, object]:
    """The fields of the picture that the same work gives without a station; made once."""
    find_browser()
    if not _SHARED:
        with watched_hosts(processes, ROBOTS) as (hosts, packets):
            site = demo_site(processes, hosts, tmp_path / 'shared', model, 'shared')
            work_until_stopped(site, model)
            fields = steady_fields(site)
        assert {b'rt/robot_1/diary', b'rq/robot_2/proposeRequest', b'rt/rosout'} <= graph_names(
            packets
        )
        _SHARED.update(fields)
    return _SHARED


@contextmanager
def private_site(
    processes: ProcessGroup, folder: Path, model: TrainedModel, *, link: str, robots: int
) -> Iterator[Site]:
    """Start the demo's swarm with a station, and check that no robot's graph is on the network."""
    find_browser()
    with watched_hosts(processes, robots) as (hosts, packets):
        site = demo_site(processes, hosts, folder, model, link)
        # A robot without images tells the others why it has no evidence.
        assert graph_names([p for p in packets if b'no frame on' not in p]) == set()
        yield site
    assert len(packets) > 1000
    assert {n for n in graph_names(packets) if n[:1] != b'/' or b'diary' in n} == set()
    # The diagnostics that the dashboard shows quote the names of nodes and topics.
    asked = f'>{OPERATOR}'.encode()
    assert graph_names([p for p in packets if asked not in p and b'no frame on' not in p]) == set()


def release_and_restart(site: Site, robots: list[str]) -> None:
    """Release the stop, then restart these robots in turn; the swarm must decide throughout."""
    site.run('stop', '--release')
    site.picture(lambda p: not p['stops'])
    for robot in robots:
        site.end_robot(robot)
        site.propose(f'without {robot}', site.robots[site.robots.index(robot) - 1])
        site.start_robot(robot).wait_for_output('in contact with a quorum')
        site.picture(site.together)
        site.propose(f'with {robot}', robot)


def check_page(site: Site, *, mode: str, link: str) -> None:
    robots = len(site.robots)
    with site.hosts.entered(site.laptop), browser_page() as page:
        page.goto(f'http://127.0.0.1:{PORT}/#/consensus')
        counts = {
            '#robots li[data-state=alive]': robots,
            '#graph line.both': robots * (robots - 1) // 2,
            '#detectors tbody tr': robots,
            f'#newest [data-key=mode] b:text-is("{mode}")': 1,
        }
        wait_until(
            lambda: {each: page.locator(each).count() for each in counts},
            lambda found: found == counts,
        )
        page.click('#tabs a[href="#/map"]')
        page.click('.map-tools button:text-is("List")')
        wait_until(lambda: page.locator('.map-list [data-key=Objects] tbody tr').count() == 1)
        keep_screenshot(page, f'dashboard_on_a_{link}_station')


@pytest.mark.soak
@pytest.mark.parametrize('link', ['private', 'zenoh'])
def test_three_robots_work_through_a_station_and_a_restart_of_the_leader(
    processes: ProcessGroup, tmp_path: Path, model: TrainedModel, link: str
) -> None:
    with private_site(processes, tmp_path, model, link=link, robots=3) as site:
        work_until_stopped(site, model)
        release_and_restart(site, ['robot_1'])
        site.show(model, 2)
        check_page(site, mode='with robot_1', link=link)


@pytest.mark.soak
@pytest.mark.alone
@pytest.mark.parametrize('link', ['private', 'zenoh'])
def test_five_robots_work_through_a_station_as_on_a_shared_graph(
    on_a_shared_graph: dict[str, object],
    processes: ProcessGroup,
    tmp_path: Path,
    model: TrainedModel,
    link: str,
) -> None:
    with private_site(processes, tmp_path, model, link=link, robots=ROBOTS) as site:
        work_until_stopped(site, model)

        def differences() -> list[tuple[str, object, object]]:
            found, shared = fields_of(site.http('/api/snapshot')), on_a_shared_graph
            paths = sorted(x for x in {*found, *shared} if found.get(x, ...) != shared.get(x, ...))
            return [(x, found.get(x), shared.get(x)) for x in paths]

        wait_until(differences, lambda found: not found)
        release_and_restart(site, site.robots)
        site.show(model, 2)
        check_page(site, mode=f'with {site.robots[-1]}', link=link)


@pytest.mark.soak
def test_a_command_with_its_own_station_stops_a_robot_whose_graph_stays_private(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    content = {
        'swarm': 'small',
        'robots': 1,
        'network': {'link': 'private', 'discovery': 'subnet'},
        'storage': {'folder': 'state'},
    }
    with watched_hosts(processes, 1) as (hosts, packets):
        site = Site(processes, hosts, tmp_path, content)
        site.start_robot('robot_1').wait_for_output(IN_CONTACT)
        site.stop()
        site.run('stop', '--release')
    assert any(b'>robot_1' in packet and OPERATOR.encode() in packet for packet in packets)
    assert graph_names(packets) == set()
