"""
Fixtures for every test: a domain of its own, an environment on loopback, processes that end.

What they are made of is in test/support/swarm_testing.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
import gc
from pathlib import Path
from typing import Any

from hypothesis import HealthCheck, settings
import pytest
from swarm_testing import long_tests, skips
from swarm_testing.environment import UNWANTED, loopback_variables, process_environment
from swarm_testing.processes import ProcessGroup, heed_interrupts

from swarm_consensus.core.base.garbage import GARBAGE_THRESHOLDS
from swarm_consensus.core.processes.domains import reserve_domain_id

FIGURE = 'figure'

# Hypothesis times its examples by the wall clock, and tests stand still for seconds among robots.
settings.register_profile(
    'untimed', settings.default, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile('untimed')


def pytest_configure() -> None:
    """Make a run in the background the same as one in a terminal."""
    heed_interrupts()


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the long tests, before `-m` chooses."""
    listed = long_tests.pattern(long_tests.entries())
    for item in items:
        if listed.match(item.nodeid):
            item.add_marker(pytest.mark.long)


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
    """Look for garbage as robots do: what thousands of tests are made of stays."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(*GARBAGE_THRESHOLDS)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: object) -> object:
    """Keep together what takes long to prepare."""
    from swarm_testing.scheduling import scheduling

    return scheduling(config, log)


@pytest.fixture(scope='module', autouse=True)
def collected_garbage() -> Iterator[None]:
    """What the finalizers of one file of tests print does not reach the output of the next."""
    yield
    gc.collect()
    # What outlives a file of tests stays, and is not searched again after each of the others.
    gc.freeze()


@pytest.fixture
def domain_id() -> Iterator[int]:
    """A ROS domain id that only this test has."""
    with reserve_domain_id() as reserved:
        yield reserved


@pytest.fixture
def ros_environment(
    domain_id: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> dict[str, str]:
    """
    The environment for child processes: own domain, loopback, state below tmp_path.

    It also holds inside the test's process, for nodes and participants that the test makes itself.
    """
    for name in UNWANTED:
        monkeypatch.delenv(name, raising=False)
    for name, value in loopback_variables(domain_id, tmp_path).items():
        monkeypatch.setenv(name, value)
    return process_environment(domain_id, tmp_path)


@pytest.fixture
def processes(ros_environment: dict[str, str]) -> Iterator[ProcessGroup]:
    """Start processes in the test's environment; they are gone when the test is over."""
    with ProcessGroup(ros_environment) as group:
        yield group
    # After the end of the processes, so that their last words are in it too. pytest shows what
    # a fixture prints only with a failed test.
    if group.processes:
        print(group.report())


@pytest.fixture(scope='session')
def repository() -> Path:
    """The root of the repository."""
    return Path(__file__).resolve().parents[1]


@pytest.fixture
def figure(record_property: Callable[[str, object], None]) -> Callable[[str], None]:
    """Have a line shown at the end of the run, also where the test passes."""
    return lambda line: record_property(FIGURE, line)


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Show what tests have measured."""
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
