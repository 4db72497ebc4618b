"""Tests of the configuration generated for each Cyclone DDS release."""

from __future__ import annotations

from pathlib import Path
from xml.etree import ElementTree

import pytest

from swarm_consensus.core.ros.processes import cyclone, middleware
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.core.settings.network_parameters import NetworkSettings

DELAYS = ('InitialLocatorPruneDelay', 'DiscoveredLocatorPruneDelay')
NETWORKS = (
    NetworkSettings(-1, 'localhost', (), '', 'rmw_cyclonedds_cpp', 'default'),
    NetworkSettings(-1, 'localhost', ('10.0.0.2',), '', 'rmw_cyclonedds_cpp', 'default'),
    NetworkSettings(-1, 'subnet', ('10.0.0.2',), 'lo', 'rmw_cyclonedds_cpp', 'default'),
)


def install(folder: Path, *libraries: str) -> str:
    """Create a directory with the given libraries; return its LD_LIBRARY_PATH."""
    folder.mkdir()
    for library in libraries:
        (folder / library).touch()
    return f'{folder.parent / "none"}::{folder}'


@pytest.mark.parametrize(
    ('libraries', 'lasting'),
    [
        (('libddsc.so', 'libddsc.so.11', 'libddsc.so.11.0.1'), True),
        (('libddsc.so.12',), True),
        # Release 0.10 fails to start with unknown settings.
        (('libddsc.so', 'libddsc.so.0', 'libddsc.so.0.10.5'), False),
        ((), False),
    ],
)
@pytest.mark.parametrize('network', NETWORKS)
@pytest.mark.parametrize('robots', [0, 3])
def test_peer_pruning_is_disabled_on_cyclone_releases_that_prune(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    libraries: tuple[str, ...],
    lasting: bool,
    network: NetworkSettings,
    robots: int,
) -> None:
    monkeypatch.delenv('CYCLONEDDS_URI', raising=False)
    monkeypatch.setenv('LD_LIBRARY_PATH', install(tmp_path / 'lib', *libraries))
    uri = ElementTree.fromstring(middleware.environment(network, robots)['CYCLONEDDS_URI'])
    said = [uri.findtext(f'Domain/Discovery/{name}') for name in DELAYS]
    assert said == (['inf', 'inf'] if lasting else [None, None])


def test_client_loopback_config_does_not_leak_to_launched_robots(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delenv('CYCLONEDDS_URI', raising=False)
    expected = middleware.environment(NETWORKS[1])
    monkeypatch.setenv('CYCLONEDDS_URI', cyclone.loopback())
    assert middleware.environment(NETWORKS[1]) == expected


@pytest.mark.parametrize(
    ('users', 'kept'),
    [
        ('', False),
        ('<CycloneDDS><Domain><Tracing/></Domain></CycloneDDS>', False),
        (cyclone.loopback(), True),
        ('file:///etc/cyclone.xml', True),
        ('<CycloneDDS/>,/etc/cyclone.xml', True),
    ],
)
def test_user_cyclone_interfaces_are_preserved(users: str, kept: bool) -> None:
    told = cyclone.with_loopback(users)
    assert told.endswith(users) and (told == users) is kept
    assert cyclone.with_loopback(told) == told


def test_cyclone_accepts_generated_config(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Cyclone DDS accepts the configuration; it would reject an unknown or invalid setting."""
    domain = pytest.importorskip('cyclonedds.domain')
    monkeypatch.delenv('CYCLONEDDS_URI', raising=False)
    major = cyclone.FORGETS
    monkeypatch.setenv('LD_LIBRARY_PATH', install(tmp_path / 'lib', f'libddsc.so.{major}'))
    for network in NETWORKS:
        text = middleware.environment(network, robots=3)['CYCLONEDDS_URI']
        with reserve_domain_id() as number:
            assert domain.Domain(number, text)
