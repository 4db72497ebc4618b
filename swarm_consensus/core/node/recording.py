"""Setup of recording and replay from the parameters of consensus_node."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.node.consensus_settings import robot_from
from swarm_consensus.core.runtime.formats import NEWEST_FORMAT
from swarm_consensus.core.runtime.ports import Clock, Transport
from swarm_consensus.core.runtime.robot import RobotRuntime
from swarm_consensus.core.settings.parameter import Value
from swarm_consensus.core.settings.swarm_paths import expanded
from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.storage.recovery import Opened
from swarm_consensus.features.missions.engine.registry import Registry, named_entry

if TYPE_CHECKING:
    from swarm_consensus.core.recording.recorder import Make
    from swarm_consensus.core.recording.replay import Begun
    from swarm_consensus.core.runtime.driver import Steppable

# Recorded in addition to the parameters: a code fingerprint per mission, which a replay reruns, and
# the activity names. Activities are not rerun; their results are recorded.
CODES = 'mission_codes'
ACTIVITIES = 'activity_names'
# The newest format that the recorded robot supported. A replay must announce the same one.
KNOWN_FORMAT = 'known_format'
# The settings that recordings of release 0.2 lack.
_ADDED: Mapping[str, Any] = {
    KNOWN_FORMAT: 12,
    'harmless_activities': [],
    'radio_bytes_per_second': 0,
}


def record_folder_from(values: Mapping[str, Value]) -> Path | None:
    """
    Return the recording directory, or None if recording is disabled.

    :raises ValueError: recording is not possible; the message explains the fix.
    """
    folder = str(values['record'])
    if not folder:
        return None
    if values['models']:
        # The recording would not contain the model files.
        raise ValueError('record: a robot with models cannot be recorded; leave out one of them')
    try:
        import mcap  # noqa: F401
    except ImportError:
        raise ValueError('record needs mcap: pip install mcap') from None
    return expanded(folder).absolute()


def settings_of(values: Mapping[str, Value]) -> dict[str, Any]:
    """Return the parameters as plain data."""
    return {KNOWN_FORMAT: NEWEST_FORMAT} | {
        name: list(value) if isinstance(value, (list, tuple)) else value
        for name, value in values.items()
    }


def code_of(registry: Registry | None) -> dict[str, Any]:
    """Return the mission fingerprints and activity names to record, as plain data."""
    if registry is None:
        return {}
    return {
        CODES: {
            name: code.fingerprint
            for name in registry.missions
            if (code := registry.mission(name)) is not None
        },
        ACTIVITIES: list(registry.activities),
    }


def registry_from(settings: Mapping[str, Any]) -> Registry:
    """
    Rebuild a recorded robot's registry, with stubs for its activities.

    :raises ValueError: a mission's code is missing or differs from the recorded code.
    """
    registry = Registry()
    for entry in settings['missions']:
        name, found = named_entry(entry)
        registry.add_mission(found, name)
    codes = settings.get(CODES, {})
    for name in registry.missions:
        code = registry.mission(name)
        if code is not None and code.fingerprint != codes.get(name):
            raise ValueError(
                f"mission '{name}' is other code than was recorded, or this is another version of "
                'Python; put the code that ran then on PYTHONPATH'
            )
    for name in settings.get(ACTIVITIES, ()):
        registry.add_activity(_not_run, name)
    return registry


def _not_run(context: object, given: object) -> object:
    raise AssertionError('a replay runs no activities')


def recorded(
    folder: Path,
    settings: Mapping[str, Any],
    opened: Opened,
    clock: Clock,
    transport: Transport,
    make: Make,
) -> Steppable:
    """
    Return a runtime that is recorded to its own file in `folder`.

    :raises OSError: the file cannot be created.
    """
    # Imported lazily, because only recorded robots need the recorder.
    from swarm_consensus.core.recording.recorder import RecordedRuntime, file_of

    robot = str(settings['robot'])
    return RecordedRuntime(
        file_of(folder, robot, opened.incarnation),
        robot=robot,
        settings=settings,
        opened=opened,
        clock=clock,
        transport=transport,
        make=make,
    )


def runtime_maker(begun: Begun, keys_folder: str | None = None) -> Make:
    """
    Return a factory that recreates the runtime of a recorded robot.

    :param keys_folder: directory with the robot's keys; None uses the recorded path.
    :raises OtherRelease: settings are missing.
    :raises ValueError: the settings are invalid in this version.
    :raises KeysError: the keys are missing or do not match.
    """
    from swarm_consensus.core.recording.replay import OtherRelease

    values = {**_ADDED, **begun.settings}
    if values.get('keys_folder') and keys_folder is not None:
        values['keys_folder'] = keys_folder
    try:
        known = values[KNOWN_FORMAT]
        values['format_max'] = min(values['format_max'] or known, known)
        config, keys = robot_from(values)
        missions = registry_from(values)
    except KeyError as error:
        raise OtherRelease(f'it had no parameter {error}') from None

    def make(clock: Clock, transport: Transport, storage: Storage, random: Random) -> RobotRuntime:
        return RobotRuntime(
            config,
            clock=clock,
            transport=transport,
            storage=storage,
            incarnation=begun.incarnation,
            restored=begun.restored,
            random=random,
            records=begun.records,
            records_lost=begun.records_lost,
            before=begun.before,
            keys=keys,
            missions=missions,
        )

    return make
