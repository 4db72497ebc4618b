"""The dashboard in a real browser, and its errors at start."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
import os
import subprocess
import sys
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
import pytest
from rclpy.qos import DurabilityPolicy, QoSProfile
from swarm_testing.browser import browser_page, find_browser, keep_screenshot
from swarm_testing.dashboard import EVIL, Served
from swarm_testing.fleet import on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus import msg
from swarm_consensus.core.loop.values.events import PeerLink, RadioStatus
from swarm_consensus.core.ros.convert import radio_to_message, status_to_message

ALL_ALIVE = '#members .chip:text-is("alive") >> nth=2'


def dashboard(*words: str, **variables: str) -> tuple[int, str]:
    """Run a `swarm dashboard` that fails to start; return its exit code and errors."""
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'dashboard', *words]
    environment = {**os.environ, **variables}
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=WAIT_S, check=False, env=environment
    )
    return done.returncode, done.stderr


def test_dashboard_rejects_a_short_token_and_an_unusable_address(ros_environment, tmp_path):
    code, error = dashboard(SWARM_DASHBOARD_TOKEN='short')
    assert (code, error) == (2, 'the token has 5 characters, give it 16 or more\n')
    code, error = dashboard('--certificate', str(tmp_path / 'c'))
    assert (code, error) == (2, 'give --certificate and --key together\n')
    code, error = dashboard('--certificate', '/none', '--key', '/none')
    assert code == 2 and 'No such file' in error
    code, error = dashboard('--host', '192.0.2.1', '--port', '1', SWARM_DASHBOARD_TOKEN='x' * 16)
    assert code == 1
    assert 'can read this page' not in error
    assert 'can intercept the token' in error
    assert 'cannot serve at 192.0.2.1:1' in error


# -- in a browser ----------------------------------------------------------------------------------


@pytest.mark.soak
def test_browser_user_proposes_transfers_leadership_and_sees_the_decision(
    swarm, probe, processes, tmp_path
):
    find_browser()
    served = Served(processes, tmp_path / 'token', patient=True)
    with browser_page() as page:
        page.goto(f'{served.url}/#/consensus')
        page.wait_for_selector(ALL_ALIVE)
        page.wait_for_selector('#connection:text-is("Live")')
        leader = probe.leader()
        page.wait_for_selector(f'#consensus-state:has-text("{leader} leads")')
        page.wait_for_selector('#graph g.robot >> nth=2')
        assert page.locator('#graph g.robot').count() == 3
        # The lines are drawn once the dashboard receives from all three robots directly.
        page.wait_for_selector('#graph line.both >> nth=2', state='attached')
        probe.wait_for(lambda: page.locator('#graph line').count() == 3)
        assert page.locator('#graph g.robot.leader').get_attribute('data-robot') == leader

        page.fill('#subject', 'goal')
        page.fill('#choice', 'dock')
        assert page.is_disabled('#propose')
        page.fill('#token', served.token)
        page.press('#token', 'Enter')
        page.click('#propose')
        page.wait_for_selector('#answer:has-text("DECIDED: goal = dock, revision 1, committed")')
        line = page.locator('#log tr:has(b:text-is("dock"))')
        line.wait_for()
        assert 'DECIDED' in line.inner_text()
        page.wait_for_selector('#subjects [data-key=goal] h3:has-text("dock")')
        # The robots themselves report the same decision.
        assert probe.wait_for_decision('goal')['robot_3'].choice == 'dock'

        def believed() -> bool:
            for robot in swarm.names:
                probe.believe(robot, 'fox', probability=0.7)
            return page.locator('#subjects [data-key=animal] meter').count() == 5

        probe.wait_for(believed)
        # A robot whose belief differs from the majority is marked.
        row = page.locator('#members tr[data-key=robot_3] .chip:text-is("disagrees: animal")')

        def marked() -> bool:
            # Beliefs are shown for 5 s, which a busy browser can miss.
            for robot in swarm.names:
                probe.believe(robot, 'dog' if robot == 'robot_3' else 'fox', probability=0.7)
            return row.count() == page.locator('#graph g.apart[data-robot=robot_3]').count() == 1

        probe.wait_for(marked)
        assert keep_screenshot(page, 'dashboard_beliefs').stat().st_size > 10_000

        # User-supplied names are rendered as text, even if they look like HTML.
        page.fill('#subject', EVIL)
        page.fill('#choice', EVIL)
        page.click('#propose')
        page.wait_for_selector(f'#answer:has-text("DECIDED: {EVIL} = {EVIL}")')
        page.wait_for_selector(f'#log td:text-is("{EVIL}")')
        assert page.locator('img').count() == 0

        target = next(robot for robot in swarm.names if robot != leader)
        page.select_option('#target', target)
        page.click('#transfer')
        page.wait_for_selector(f'#answer p:text-is("{target} leads")')
        page.wait_for_selector(f'#graph g.robot.leader[data-robot={target}]')
        swarm.kill([target])
        page.wait_for_selector(f'#graph g.robot.unheard[data-robot={target}]')
        page.wait_for_selector(f'#consensus-state:has-text("out of reach: {target}")')
        keep_screenshot(page, 'dashboard_after_a_kill')


@pytest.mark.soak
def test_dashboard_shows_detector_status(processes):
    """The page shows one working detector and one that receives no images."""
    find_browser()
    robots = VirtualSwarm(1)
    robots.elect()
    status = status_to_message(robots.status('r1').status, Time())
    values = {'model': 'm.onnx', 'rate_hz': '9.5', 'result_age_s': '0', 'last_detections': EVIL}
    working = DiagnosticStatus(name='r1/front: detection', hardware_id='r1')
    working.values = [KeyValue(key=key, value=value) for key, value in values.items()]
    stale = DiagnosticStatus(name='r1/rear: detection', hardware_id='r1')
    stale.level, stale.message = DiagnosticStatus.STALE, 'no frame on /r1/image for 9 s'
    latched = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
    served = Served(processes, None)
    with NodeProbe('/r1', 'consensus_node') as node, browser_page() as page:
        statuses = node.publisher(msg.SwarmStatus, 'swarm_status', latched)
        diagnostics = node.publisher(DiagnosticArray, '/diagnostics')
        page.goto(f'{served.url}/#/consensus')

        def rows() -> list[str]:
            statuses.publish(status)
            diagnostics.publish(DiagnosticArray(status=[working, stale]))
            found = page.locator('#detectors tbody tr').all_inner_texts()
            return found if len(found) == 2 else []

        assert [row.split('\t') for row in node.wait_for(rows)] == [
            ['r1/front', 'm.onnx', 'working', '9.5', EVIL, ''],
            ['r1/rear', '', 'not working', '-', '-', stale.message],
        ]
        keep_screenshot(page, 'detectors')


@pytest.mark.soak
def test_dashboard_shows_link_metrics_and_leaves_unmeasured_ones_blank(processes):
    """Link figures are shown even if published only once, before the first status."""
    find_browser()
    robots = VirtualSwarm(3)
    robots.elect()
    robots.run(2.0)
    status = status_to_message(robots.status('r1').status, Time())
    stuck = PeerLink('r3', None, None, None, None, EVIL)
    others = [replace(stuck, robot=f'x{number}') for number in range(8)]
    radio = RadioStatus(links=(PeerLink('r2', 0.0, 0.25, 4_000_000, 0), stuck, *others))
    latched = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
    served = Served(processes, None)
    with NodeProbe('/r1', 'consensus_node') as node, browser_page() as page:
        statuses = node.publisher(msg.SwarmStatus, 'swarm_status', latched)
        radios = node.publisher(msg.RadioStatus, 'radio_status', latched)
        node.wait_for_subscriber(radios)
        radios.publish(radio_to_message(radio, status))
        page.goto(f'{served.url}/#/consensus')

        def rows(count: int) -> list[str]:
            statuses.publish(status)
            # Read all rows in one script, because the page may replace them between calls.
            found = page.evaluate(
                "[...document.querySelectorAll('#links tbody tr')].map(row => row.innerText)"
            )
            return found if len(found) == count else []

        assert node.wait_for(lambda: rows(8))[0].split('\t') == ['r1', 'r3', *'----', EVIL]
        assert 'no progress' in page.text_content('#members tr[data-key=r3]')
        page.dispatch_event('#links button', 'click')
        best = node.wait_for(lambda: rows(10))[-1]
        assert best.split('\t') == ['r1', 'r2', '25 %', '0 %', '4.0 ms', '0', '']


@pytest.mark.soak
def test_dashboard_plots_traffic_and_beliefs_over_time(processes):
    find_browser()
    pytest.importorskip('plotly', reason='plotly is not installed')
    swarm = RobotProcesses(processes, 3, {'bytes_per_second': 20_000})
    swarm.start_all()
    served = Served(processes, None)

    def drawn(page: Any, plot: str) -> dict[str, list[float]]:
        """Return the values of each line that has a path on the page."""
        return dict(
            page.evaluate(
                """(plot) => {
                    const box = document.getElementById(plot);
                    const paths = box.querySelectorAll('.scatterlayer .trace .js-line');
                    const real = [...paths].filter((path) => path.getTotalLength() > 0);
                    return (box.data ?? []).slice(0, real.length).map(({name, y}) => [name, y]);
                }""",
                plot,
            )
        )

    with SwarmProbe(swarm.names) as probe, browser_page() as page:
        probe.wait_until_ready()
        page.goto(f'{served.url}/#/consensus')
        page.wait_for_selector(ALL_ALIVE)
        page.click('#plots button')
        budgets = {f'{robot}: one-copy budget' for robot in swarm.names}

        # A line has a gap while its robot is not heard, so compare values from a single poll.
        def sent() -> dict[str, list[float]]:
            lines = drawn(page, 'plot_bytes')
            wanted = {*swarm.names, *budgets}
            enough = wanted <= set(lines) and all(
                len([y for y in lines[robot] if y and y > 0]) > 3 for robot in swarm.names
            )
            return lines if enough and all(lines[name][-1] is not None for name in wanted) else {}

        lines = probe.wait_for(sent)
        assert {lines[budget][-1] for budget in budgets} == {20_000}
        assert max(lines[f'{robot}: one copy (estimate)'][-1] for robot in swarm.names) < 20_000
        page.wait_for_selector('#links td:has-text(" ms")')
        # There are no beliefs yet, so their plot is hidden.
        assert page.locator('#plot_bytes .xtick').count() > 0
        assert page.is_hidden('#plot_beliefs')

        def believed() -> dict[str, list[float]]:
            for robot in swarm.names:
                probe.believe(robot, 'dog', probability=0.7)
            if page.locator('#plot_label option').count() < 3:
                return {}
            page.select_option('#plot_label', 'dog')
            lines = drawn(page, 'plot_beliefs')
            wanted = {'beliefs together', 'the swarm', *swarm.names}
            enough = wanted <= set(lines)
            return lines if enough and all(lines[name][-1] is not None for name in wanted) else {}

        lines = probe.wait_for(believed)
        for robot in swarm.names:
            assert lines[robot][-1] == pytest.approx(0.7, abs=1e-6)
        assert lines['beliefs together'][-1] == pytest.approx(0.343 / (0.343 + 2 * 0.15**3))
        assert page.locator('#plot_beliefs .xtick').count() > 0
        page.locator('#plots').scroll_into_view_if_needed()
        keep_screenshot(page, 'dashboard_over_time')
        # Selecting another label immediately draws its line.
        page.select_option('#plot_label', 'cat')

        def other() -> bool:
            values = drawn(page, 'plot_beliefs').get('robot_1', [0.0])
            return values[-1] is not None and abs(values[-1] - 0.15) < 1e-6

        def other_believed() -> bool:
            for robot in swarm.names:
                probe.believe(robot, 'dog', probability=0.7)
            return other()

        probe.wait_for(other_believed)


@pytest.fixture
def hosts(processes) -> Iterator[Namespaces]:
    """Three hosts."""
    find_browser()
    with on_hosts(processes, Namespaces(3)) as hosts:
        yield hosts


@pytest.mark.soak
def test_a_partition_appears_in_the_page_and_heals(hosts, processes):
    """The page shows a partition, first from the isolated robot and then from the majority."""
    robots = RobotProcesses(processes, 3)
    robots.start_all(hosts=hosts)
    with ExitStack() as stack:
        with hosts.entered(0):
            served = Served(processes, None)
            page = stack.enter_context(browser_page())
        page.goto(f'{served.url}/#/consensus')
        together = '#graph[data-parts="1"][data-out-of-reach="0"]'
        page.wait_for_selector(ALL_ALIVE)
        page.wait_for_selector(together)
        keep_screenshot(page, 'partition_before')

        hosts.cut_off([0])
        page.wait_for_selector('#graph[data-parts="1"][data-out-of-reach="2"]')
        page.wait_for_selector('#consensus-state:has-text("out of reach: robot_2 robot_3")')
        page.wait_for_selector('#consensus-state.bad:has-text("NO QUORUM")')
        page.wait_for_selector('#headline.bad:has-text("1 of 3 robots online")', state='attached')
        # The robot detects by its own timeout that it has lost all peers.
        page.wait_for_selector('#graph line', state='detached')
        keep_screenshot(page, 'partition_alone')
        hosts.heal()
        page.wait_for_selector(together)
        page.wait_for_selector('#headline.good', state='attached')

        hosts.cut_off([2])
        page.wait_for_selector('#consensus-state:has-text("out of reach: robot_3")')
        page.wait_for_selector('#graph line.both', state='attached')
        # Each robot of the majority detects by its own timeout that robot_3 is gone.
        page.wait_for_selector('#graph line:not(.both)', state='detached')
        assert page.locator('#graph line').count() == 1
        # The majority keeps its quorum.
        page.wait_for_selector('#consensus-state:has-text("quorum of 2")')
        keep_screenshot(page, 'partition_majority')
        hosts.heal()
        page.wait_for_selector(together)
        page.wait_for_selector('#graph line.both >> nth=2', state='attached')
        keep_screenshot(page, 'partition_healed')
