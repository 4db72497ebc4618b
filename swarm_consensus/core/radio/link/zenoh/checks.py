"""Validates the settings of the Zenoh link, for `swarm check` and before the link opens."""

from __future__ import annotations

from collections.abc import Iterable
from importlib.util import find_spec
from pathlib import Path

from swarm_consensus.core.radio.link.settings import LinkSettings
from swarm_consensus.core.radio.link.zenoh.certificates import (
    certificate_files,
    check_certificate,
    date_problem,
)
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.core.settings.problems import MachineError
from swarm_consensus.core.settings.swarm_paths import missing


def check_zenoh(settings: LinkSettings) -> None:
    """
    Check everything that needs no connection.

    :raises MachineError: this machine lacks Zenoh or a file, which the robot may have.
    :raises ValueError: the settings cannot work.
    """
    network = settings.network
    if find_spec('zenoh') is None:
        raise MachineError(
            'network.link is zenoh, but Zenoh is not installed: '
            + install_command('eclipse-zenoh~=1.10'),
            'network.link',
        )
    if network.certificates:
        try:
            check_certificate(certificate_files(network.certificates, settings.name))
        except OSError as error:
            raise MachineError(f'network.certificates: {error}', 'network.link') from None
        except ValueError as error:
            raise ValueError(f'network.certificates: {error}') from None
    if network.zenoh_config and (problem := missing(Path(network.zenoh_config))):
        raise MachineError(f'network.zenoh_config: {problem}', 'network.link')
    # Imported here, because it imports Zenoh.
    from swarm_consensus.core.radio.link.zenoh.config import check_config

    check_config(settings)


def date_problems(folder: str, names: Iterable[str]) -> dict[str, str]:
    """Describe each certificate of these members that is here, but not valid now, by member."""
    found = {name: date_problem(certificate_files(folder, name)) for name in sorted(names)}
    return {name: problem for name, problem in found.items() if problem}
