"""
Fixtures for all tests: a private domain, a loopback environment and process cleanup.

Their helpers are in test/support/swarm_testing.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
import gc
from pathlib import Path
from typing import Any

from hypothesis import HealthCheck, settings
import pytest
from swarm_testing import skips
from swarm_testing.costs import Costs
from swarm_testing.environment import UNWANTED, loopback_variables, process_environment
from swarm_testing.processes import ProcessGroup, heed_interrupts
from swarm_testing.time_limit import TimeLimit

from swarm_consensus.core.base.garbage import GARBAGE_THRESHOLDS
from swarm_consensus.core.ros.processes.domains import reserve_domain_id

FIGURE = 'figure'

# Hypothesis deadlines use the wall clock, and tests can stall for seconds while robots run.
settings.register_profile(
    'untimed', settings.default, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile('untimed')


def pytest_addoption(parser: pytest.Parser) -> None:
    """Declare the options of this project."""
    parser.addoption('--costs', type=Path, help='append the time of each test to this file')
    parser.addoption('--minutes', type=float, help='shuffle the files; start no test after this')


def pytest_configure(config: pytest.Config) -> None:
    """Handle interrupts in a background run as in a terminal, and load the requested plugins."""
    heed_interrupts()
    if file := config.getoption('costs'):
        config.pluginmanager.register(Costs(file.absolute()))
    if minutes := config.getoption('minutes'):
        config.pluginmanager.register(TimeLimit(minutes))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Fail a test that is skipped in CI for an unlisted reason."""
    report = yield
    skips.fail_unlisted(report)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Fail a file that is skipped in CI for an unlisted reason."""
    report = yield
    skips.fail_unlisted(report)
    return report


def pytest_collection_finish() -> None:
    """Use the robots' garbage collector settings, and freeze the collected test objects."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(*GARBAGE_THRESHOLDS)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: object) -> object:
    """Schedule tests that share an expensive setup on the same worker."""
    from swarm_testing.scheduling import scheduling

    return scheduling(config, log)


@pytest.fixture(scope='module', autouse=True)
def collected_garbage() -> Iterator[None]:
    """Collect garbage after each module, so finalizer output does not leak into the next."""
    yield
    gc.collect()
    # Freeze the surviving objects, so that later collections do not scan them again.
    gc.freeze()


@pytest.fixture
def domain_id() -> Iterator[int]:
    """A ROS domain ID reserved for this test."""
    with reserve_domain_id() as reserved:
        yield reserved


@pytest.fixture
def ros_environment(
    domain_id: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> dict[str, str]:
    """
    The environment for child processes: own domain, loopback, state below tmp_path.

    It also applies to the test process, for nodes and participants that the test creates.
    """
    for name in UNWANTED:
        monkeypatch.delenv(name, raising=False)
    for name, value in loopback_variables(domain_id, tmp_path).items():
        monkeypatch.setenv(name, value)
    return process_environment(domain_id, tmp_path)


@pytest.fixture
def processes(ros_environment: dict[str, str]) -> Iterator[ProcessGroup]:
    """A process group in the test's environment, stopped when the test ends."""
    with ProcessGroup(ros_environment) as group:
        yield group
    # Report after the processes have exited, to include their final output. pytest shows fixture
    # output only for failed tests.
    if group.processes:
        print(group.report())


@pytest.fixture(scope='session')
def repository() -> Path:
    """The root of the repository."""
    return Path(__file__).resolve().parents[1]


@pytest.fixture
def figure(record_property: Callable[[str, object], None]) -> Callable[[str], None]:
    """Return a function that adds a line to the final summary, even if the test passes."""
    return lambda line: record_property(FIGURE, line)


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Print the figures that the tests have recorded."""
    lines = [
        str(value)
        for report in terminalreporter.stats.get('passed', [])
        for key, value in report.user_properties
        if key == FIGURE and report.when == 'call'
    ]
    if lines:
        terminalreporter.section('figures')
        for line in lines:
            terminalreporter.write_line(line)
