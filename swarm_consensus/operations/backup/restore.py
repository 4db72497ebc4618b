"""
Restores an archive into the empty directories of a new swarm.

The log depends only on the archive, the members in swarm.yaml and the label, so the robots can be
restored on their own hosts. Later changes of keys and stops that a host knows are records outside
the log, and the robots spread them when they start. A directory appears complete or not at all.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import closing
from pathlib import Path
import shlex
import shutil
import tempfile
import time

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.log.founding import found_generation
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.members.runtime.voter_changes import first_membership
from swarm_consensus.core.radio.wire.errors import EncodeError, KeysError, MalformedError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.storage.errors import StorageDamaged, StorageError
from swarm_consensus.core.storage.folder import make_folder, sync_folder
from swarm_consensus.core.storage.generation import Generation, restored_generation
from swarm_consensus.core.storage.set_aside import salvage_records
from swarm_consensus.core.storage.sqlite import SqliteStorage
from swarm_consensus.features.admin.access.history.merging import MergedHistory, merge_histories
from swarm_consensus.features.admin.access.stored_changes import change_records
from swarm_consensus.features.fleet.tasks.manifest import LOAD_KEY
from swarm_consensus.features.stop.protocol.messages import Stop
from swarm_consensus.features.stop.runtime.records import kept_stops
from swarm_consensus.operations.backup.archive import Archive, BackupError
from swarm_consensus.operations.backup.records import MergedRecords
from swarm_consensus.operations.recovery.known_keys import known_changes
from swarm_consensus.operations.recovery.machine import place_of


@value
class OldDirectory:
    """
    A robot's directory from before the restore.

    :param aside: where it is moved to.
    :param records: its records; if it is `damaged`, those that are still readable.
    """

    aside: Path
    records: tuple[Record, ...]
    damaged: bool = False

    @property
    def load(self) -> list[Record]:
        """Return its record of a load, if it has one that can be trusted."""
        return [each for each in self.records if each.key == LOAD_KEY and not self.damaged]

    @property
    def stops(self) -> tuple[Stop, ...]:
        """Return the stops that were active on the robot."""
        return kept_stops(self.records)


@value
class RestoredSwarm:
    """
    The result of a restore.

    :param folders: the directory of each robot that was restored here.
    :param stopped: whether any robot had a stop in force.
    :param replaced: the old directories that were moved aside, by robot.
    :param keys: the changes of keys of the archive, and the later ones that this machine knows.
    """

    folders: dict[str, Path]
    membership: Membership
    generation: Generation
    stopped: bool
    replaced: dict[str, OldDirectory]
    keys: MergedHistory


def left_out(archive: Archive, swarm: Swarm) -> dict[str, str]:
    """Return, by robot, why data of the old swarm will not be in the new one."""
    named = {robot.name for robot in swarm.robots}
    lost = dict.fromkeys(archive.index.missing, 'the archive has no data of this robot')
    for robot in archive.robots:
        if robot not in named and (files := sorted(archive.files(robot))):
            lost[robot] = f'{swarm.file} does not name it, so its {", ".join(files)} are left out'
    return lost


def restore(
    archive: Archive,
    swarm: Swarm,
    robots: Sequence[str],
    label: str,
    *,
    replace_old: bool = False,
    revivable: Collection[str] = (),
) -> RestoredSwarm:
    """
    Write the directories of some robots of a swarm.

    :param label: distinguishes this restore from others of the same archive.
    :param replace_old: move a directory that is not empty aside, and keep its load and its stops.
    :param revivable: the members whose revocation may be lost.
    :raises BackupError: the archive does not fit the swarm, a directory is not empty, a revocation
        would be lost, or writing failed.
    """
    try:
        folders = {robot: _folder(swarm, robot) for robot in robots}
        used = [robot for robot, each in folders.items() if each.exists() and any(each.iterdir())]
        if used and not replace_old:
            raise BackupError(
                f'{folders[used[0]]} is not empty; stop {used[0]} and add --replace, which keeps '
                'its stops and revoked keys'
            )
        old = {robot: _read_old(swarm, robot) for robot in used}
        merged = MergedRecords({robot: archive.records(robot) for robot in archive.robots})
        merged.add_stops(stop for each in old.values() for stop in each.stops)
        keys = _key_history(archive, swarm, merged, revivable)
        membership = _membership(swarm)
        members = ' '.join([*membership.voters, '/', *membership.learners])
        generation = restored_generation(f'{archive.checksum}\n{members}\n{label}'.encode())
        drafts: dict[str, Path] = {}
        try:
            for robot, folder in folders.items():
                make_folder(folder.parent)
                drafts[robot] = Path(tempfile.mkdtemp('.part', f'.{robot}.', folder.parent))
                _write(
                    archive,
                    merged,
                    drafts[robot],
                    swarm=swarm.name,
                    robot=robot,
                    generation=generation,
                    membership=membership,
                    kept=[
                        *change_records(keys.changes),
                        *(old[robot].load if robot in old else ()),
                    ],
                )
            for robot, folder in folders.items():
                if robot in old:
                    folder.rename(old[robot].aside)
                # This fails if a robot has started in the directory meanwhile.
                drafts[robot].rename(folder)
                del drafts[robot]
                sync_folder(folder.parent)
        finally:
            for draft in drafts.values():
                shutil.rmtree(draft)
    except (MalformedError, EncodeError, ValueError) as error:
        raise BackupError(f'the archive has invalid content: {error}') from None
    except (OSError, StorageError, KeysError) as error:
        raise BackupError(str(error)) from None
    return RestoredSwarm(folders, membership, generation, bool(merged.stops), old, keys)


def _folder(swarm: Swarm, robot: str) -> Path:
    names = [each.name for each in swarm.robots]
    if robot not in names:
        raise BackupError(f'{swarm.file} has no robot {robot}; there are {", ".join(names)}')
    return place_of(swarm, robot).folder.resolve()


def _read_old(swarm: Swarm, robot: str) -> OldDirectory:
    """Read a robot's old storage; this fails while the robot runs."""
    folder = _folder(swarm, robot)
    aside = folder.with_name(f'{folder.name}.before-restore-{time.time_ns() // MILLISECOND}')
    try:
        with closing(place_of(swarm, robot).open()) as storage:
            records = storage.load().records
    except StorageDamaged:
        return OldDirectory(aside, tuple(salvage_records(folder)), damaged=True)
    return OldDirectory(aside, records)


def _key_history(
    archive: Archive, swarm: Swarm, merged: MergedRecords, revivable: Collection[str]
) -> MergedHistory:
    """Continue the archive's changes of keys, which the robots on other hosts get too."""
    archived = max(merged.key_histories.values(), key=len)
    if archived and swarm.name != archive.index.swarm:
        raise BackupError(
            f'the archive has admitted or revoked keys, which are signed for the swarm '
            f'{archive.index.swarm}; keep that name, or revoked keys would be valid again'
        )
    copies = {f'{robot} in the archive': each for robot, each in merged.key_histories.items()}
    history = merge_histories(swarm.name, archived, copies | known_changes(swarm), revivable)
    lost = [each for each in history.lost_revocations if each.change.name not in revivable]
    if lost:
        names = sorted({each.change.name for each in lost})
        options = ' '.join(f'--allow-revived {shlex.quote(name)}' for name in names)
        lines = [
            'revoked keys would be valid again, since these changes do not fit the other ones:',
            *map(str, lost),
            f'To go on, add {options}, and revoke these keys again after the start',
        ]
        raise BackupError('\n  '.join(map(escaped, lines)))
    return history


def _membership(swarm: Swarm) -> Membership:
    """Return the voters and learners with which a new swarm of this file would start."""
    first = swarm.robots[0]
    config = RuntimeConfig(
        swarm=swarm.name, robot=first.name, robots=tuple(each.name for each in swarm.robots)
    )
    voters_max = first.consensus.get('voters_max', config.voters_max)
    assert isinstance(voters_max, int), 'the parameter is an integer'
    membership = first_membership(replace(config, voters_max=voters_max))
    # A robot on which the archive is not restored joins as a new one.
    return replace(membership, unstarted=membership.robots)


def _write(
    archive: Archive,
    merged: MergedRecords,
    folder: Path,
    *,
    swarm: str,
    robot: str,
    generation: Generation,
    membership: Membership,
    kept: Sequence[Record],
) -> None:
    archive.extract(robot, folder)
    state = archive.state()
    merged.align(state)
    # The clock may be wrong, and stops and request ids are ordered by the number of the boot.
    before = [part.incarnation for part in archive.index.parts if part.robot == robot]
    with closing(SqliteStorage(folder, swarm=swarm, robot=robot)) as storage:
        incarnation = storage.boot(max([time.time_ns() // MILLISECOND, *before]) + 1)
        records = [*merged.of(robot, archive.records(robot), incarnation), *kept]
        found_generation(storage, state, generation, membership, records)
