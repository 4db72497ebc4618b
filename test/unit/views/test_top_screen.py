"""The interactive screen of `swarm top`, driven by keys without a terminal."""

from __future__ import annotations

from dataclasses import replace
import io

from hypothesis import given, settings
from hypothesis import strategies as st
import pytest
from rich.console import Console
from swarm_testing.pictured import look
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.cli._support.keyboard import parse_keys
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.views.findings import alarm_lines
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.robot_reports import RobotDetails, WarningLine
from swarm_consensus.views.top.screen import TopScreen
from swarm_consensus.views.values import MissionLine, ObjectLine, SwarmView, TaskLine, WorkView

EVIL = '[bold]x\x1b[2J\x07\n\u202e\N{CJK UNIFIED IDEOGRAPH-6F22}'
DETAILS = RobotDetails(
    version='1.2.3',
    warnings=(WarningLine('nav_worker', Severity.WARNING, f'bumper {EVIL}', 9.0, 4.0),),
    warnings_left_out=7,
)


class Terminal:
    """A screen of a given size."""

    def __init__(self, view: SwarmView, width: int = 80, height: int = 24) -> None:
        console = Console(file=io.StringIO(), width=width, height=height)
        self.screen = TopScreen(console, view, lambda _: DETAILS)

    def press(self, *keys: str) -> str:
        """Press keys, and return what is shown, with runs of spaces shortened."""
        for key in keys:
            self.screen.press(key)
        return '\n'.join(' '.join(line.plain.split()) for line in self.screen.lines())


@pytest.fixture(scope='module')
def small() -> SwarmView:
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.propose('r1', 'dock')
    swarm.run(3.0)
    view = look(swarm)
    tasks = (
        TaskLine('paint', 'STARTED', ('r2',), ''),
        TaskLine(EVIL, 'OPEN', (), EVIL * 30),
        TaskLine('sweep', 'DONE', ('r3',), ''),
    )
    found = (Finding('disk-full', 'the disk is full', 'delete files', Severity.ERROR, ('r2',)),)
    return replace(
        view,
        robots=tuple(replace(row, diagnosed=True) for row in view.robots),
        work=WorkView('r1', tasks, (MissionLine('order', 'fetch', 'RUNNING', 'r1', (EVIL,), ''),)),
        findings=found,
        alarms=alarm_lines(found),
        objects=(ObjectLine('cup_1', EVIL, 0.9, (1, 2, 0), (0, 0, 0), (0, 0, 0), ('r1',)),),
    )


@pytest.fixture(scope='module')
def large(small: SwarmView) -> SwarmView:
    robots = [replace(small.robots[0], robot=f'robot_{n:03}') for n in range(100)]
    robots[77] = replace(robots[77], heard=False, state='dead', age_s=30.0)
    tasks = (TaskLine(f'task_{n:04}', 'OPEN' if n < 50 else 'DONE', (), '') for n in range(10_000))
    return replace(small, robots=tuple(robots), work=replace(small.work, tasks=tuple(tasks)))


def test_the_overview_shows_activities_findings_decisions_and_keys(small: SwarmView) -> None:
    text = Terminal(small).press()
    assert '\nr2 alive working on paint' in text
    assert text.count('r2: the disk is full') == 1
    assert 'target dock' in text and 'paint STARTED r2' in text and 'sweep' not in text
    assert 'findings: none reported' in Terminal(replace(small, findings=(), alarms=())).press()
    assert '7 findings' in text and 'q quit' in text and 'not shown' not in text


def test_truncated_tables_show_the_number_of_hidden_rows(large: SwarmView) -> None:
    text = Terminal(large).press()
    assert 'robots: 1-4 of 100, 96 not shown' in text and '> robot_077 dead, 30 s ago' in text
    assert 'active tasks: 1-4 of 50, 46 not shown' in text
    assert 'robots: 1-24 of 100' in Terminal(large, height=64).press()
    assert 'not shown (tab): findings 1, decisions 1' in Terminal(large, height=10).press()
    assert 'columns)' in Terminal(large).press('2')
    assert 'columns)' not in Terminal(large, width=140).press('2')


def test_every_task_can_be_reached_by_scrolling_or_by_the_filter(large: SwarmView) -> None:
    terminal = Terminal(large)
    assert '> task_9999 DONE' in terminal.press('3', 'end')
    assert '> order fetch' in terminal.press('tab')
    text = terminal.press('/', *'K_432 doneq', 'backspace', 'enter')
    assert '10 of 10001 rows match' in text and '> task_4320' in text
    assert not terminal.screen.ended
    assert '0 of 10001 rows match' in terminal.press('/', 'z')
    assert '> task_0000' in terminal.press('escape')
    terminal.press('q')
    assert terminal.screen.ended


def test_robot_detail_shows_its_findings_work_and_warnings(small: SwarmView) -> None:
    terminal = Terminal(small, height=40)
    text = terminal.press('down', 'enter')
    assert 'robot r2' in text and 'version 1.2.3' in text and 'delete files' in text
    assert 'paint STARTED' in text and 'sweep' not in text
    assert 'warnings: 1-1 of 8, 7 not shown' in text and 'bumper [bold]x' in text
    assert '> r2' in terminal.press('escape')


def test_an_opened_row_shows_its_whole_text(small: SwarmView) -> None:
    terminal = Terminal(small)
    assert '\N{HORIZONTAL ELLIPSIS}' in terminal.press('3', 'down')
    assert ''.join(terminal.press('enter').split()).count('[bold]') == 31
    terminal.screen.update(replace(small, work=WorkView('r1')))
    assert 'no longer among the tasks' in terminal.press()


def test_the_cursor_stays_on_its_row_when_the_order_changes(small: SwarmView) -> None:
    terminal = Terminal(small)
    assert '> sweep' in terminal.press('3', 'end')
    terminal.screen.update(replace(small, work=WorkView('r1', small.work.tasks[::-1])))
    assert '> sweep' in terminal.press()


def test_a_lost_swarm_and_a_stop_are_in_the_first_line_of_every_page(small: SwarmView) -> None:
    robots = tuple(replace(row, heard=False, age_s=4.0) for row in small.robots)
    assert 'was leader' in Terminal(replace(small, robots=robots)).press('2')
    for key in ('1', '3', 'enter'):
        text = Terminal(replace(small, robots=robots)).press(key)
        assert text.startswith('LOST: no robot of zoo heard for 4 s') and 'leads' not in text
        assert Terminal(replace(small, stops=('halt',))).press(key).startswith('STOP ACTIVE')


def test_missing_data_is_not_shown_as_an_empty_result(small: SwarmView) -> None:
    text = Terminal(replace(small, work=WorkView())).press('3')
    assert 'not read yet' in text and 'none reported' not in text
    terminal = Terminal(Picture().look(0))
    terminal.screen.update(Picture().look(0), 'check the domain')
    assert 'check the domain' in terminal.press('enter')


KEYS = [*'1234567/jkgGx[ ', 'enter', 'escape', 'tab', 'up', 'down', 'page down', 'end', 'backspace']


@pytest.mark.slow
@settings(max_examples=60, deadline=None, derandomize=True)
@given(st.integers(1, 160), st.integers(1, 50), st.lists(st.sampled_from(KEYS), max_size=12))
def test_any_key_sequence_gives_a_screen_that_fits_without_control_codes(
    small: SwarmView, width: int, height: int, keys: list[str]
) -> None:
    screen = Terminal(replace(small, swarm=EVIL * 5), width, height).screen
    for key in keys:
        screen.press(key)
        lines = screen.lines()
        assert len(lines) == height
        assert all(line.cell_len <= width and line.plain.isprintable() for line in lines)


def test_escape_sequences_become_names_and_unknown_ones_are_dropped() -> None:
    keys = parse_keys('a\x1b[A\x1bOB\x1b[6~\x1b[1;5C\x01\xe9\r\x7f\x1b')
    assert keys == ['a', 'up', 'down', 'page down', '\xe9', 'enter', 'backspace', 'escape']
