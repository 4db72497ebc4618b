"""Reports the native patches that are needed on this machine, but do not fit its Fast DDS."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import PATCH_SKIPPED
from swarm_consensus.core.ros.patches.catalog import (
    LISTENER_REMOVAL,
    MACHINE_ID,
    OFF_VARIABLE,
    Patch,
)
from swarm_consensus.core.ros.patches.machine_id import locate_machine_id
from swarm_consensus.core.ros.patches.native import UnexpectedLibraryError
from swarm_consensus.core.ros.patches.participant import load_listener_setter


def patch_findings(*, names_interface: bool) -> Iterator[Finding]:
    """
    Yield a finding for each such patch, unless the user has switched it off.

    :param names_interface: whether Fast DDS is restricted to `network.interface`.
    """
    if names_interface:
        yield from _check_patch(
            MACHINE_ID,
            locate_machine_id,
            risk='cloned hosts may never connect',
            remedy='give each host its own id (`sudo rm -f /etc/machine-id '
            '/var/lib/dbus/machine-id && sudo systemd-machine-id-setup`, then reboot)',
        )
    yield from _check_patch(
        LISTENER_REMOVAL,
        load_listener_setter,
        risk='a program may hang at its exit',
        remedy='if that happens, use the Fast DDS of Jazzy or Kilted, or Cyclone DDS',
    )


def _check_patch(
    patch: Patch, check_library: Callable[[], object], *, risk: str, remedy: str
) -> Iterator[Finding]:
    if not patch.is_enabled:
        return
    try:
        check_library()
    except UnexpectedLibraryError as error:
        yield PATCH_SKIPPED.finding(
            f'the patch {patch.name} is off, because {error}; {risk}',
            f'{remedy}. Add {patch.name} to {OFF_VARIABLE} to end this warning',
        )
