"""Setup of recording and replay from the parameters of consensus_node."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import chain
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.ports import Clock, Transport
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.core.settings.consensus_parameters import (
    CONSENSUS_PARAMETERS,
    named_parameters,
)
from swarm_consensus.core.settings.swarm_paths import expanded
from swarm_consensus.core.settings.value_check import check_value
from swarm_consensus.core.storage.budget import RobotDisk
from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.storage.recovery import Opened

if TYPE_CHECKING:
    from swarm_consensus.core.loop.driver import Steppable
    from swarm_consensus.core.loop.recording.recorder import Make
    from swarm_consensus.core.loop.recording.replay import RecordingHeader


def record_folder_from(values: Mapping[str, Value]) -> Path | None:
    """
    Return the recording directory, or None if recording is disabled.

    :raises ValueError: recording is not possible; the message explains the fix.
    """
    folder = str(values['record'])
    if not folder:
        return None
    try:
        import mcap  # noqa: F401
    except ImportError:
        raise ValueError(f'record needs mcap: {install_command("mcap")}') from None
    return expanded(folder).absolute()


def settings_of(values: Mapping[str, Value]) -> dict[str, Any]:
    """Return the parameters as plain data."""
    return {
        name: list(value) if isinstance(value, (list, tuple)) else value
        for name, value in values.items()
    }


def recorded(
    folder: Path,
    settings: Mapping[str, Any],
    opened: Opened,
    clock: Clock,
    transport: Transport,
    make: Make,
    disk: RobotDisk,
) -> Steppable:
    """
    Return a runtime that is recorded to its own file in `folder`.

    :raises OSError: the file cannot be created.
    """
    # Imported lazily, because only recorded robots need the recorder.
    from swarm_consensus.core.loop.recording.recorder import RecordedRuntime, file_of

    robot = str(settings['robot'])
    return RecordedRuntime(
        file_of(folder, robot, opened.incarnation),
        robot=robot,
        settings=settings,
        opened=opened,
        clock=clock,
        transport=transport,
        make=make,
        disk=disk,
    )


def runtime_factory(header: RecordingHeader, keys_folder: str | None = None) -> Make:
    """
    Return a factory that recreates the runtime of a recorded robot.

    :param keys_folder: directory with the robot's keys; None uses the recorded path.
    :raises ValueError: the settings are invalid or incomplete.
    :raises KeysError: the keys are missing or do not match.
    """
    values = dict(header.settings)
    if values.get('keys_folder') and keys_folder is not None:
        values['keys_folder'] = keys_folder
    try:
        for parameter in chain(CONSENSUS_PARAMETERS, named_parameters(values)):
            if parameter.name in values:
                check_value(parameter, values[parameter.name])
        config, keys = robot_from(values)
        arguments: dict[str, Any] = {}
        for manifest in manifests():
            if manifest.part is not None and manifest.part.replay:
                arguments |= manifest.load(manifest.part.replay)(values)
    except KeyError as error:
        raise ValueError(f'the recording has no parameter {error}') from None

    def make(clock: Clock, transport: Transport, storage: Storage, random: Random) -> RobotRuntime:
        return RobotRuntime(
            config,
            clock=clock,
            transport=transport,
            storage=storage,
            incarnation=header.incarnation,
            restored=header.restored,
            random=random,
            records=header.records,
            records_lost=header.records_lost,
            before=header.before,
            keys=keys,
            **arguments,
        )

    return make
