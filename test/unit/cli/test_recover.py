"""`swarm recover` on storage directories: what it refuses, asks, keeps and survives."""

from __future__ import annotations

from contextlib import closing
import io
import itertools
import os
from pathlib import Path
import re

import pytest
from swarm_testing.commands import swarm

from swarm_consensus.core.base.records import INDEX_GAP, Record
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import (
    Entry,
    EntryKind,
    HardState,
    Membership,
    Snapshot,
    SnapshotMark,
)
from swarm_consensus.core.log.state.commands import COMMANDS, KeyValueCommand
from swarm_consensus.core.log.state.snapshots import restore_state
from swarm_consensus.core.log.state.storage_format import STORAGE_FORMAT
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.storage.generation import (
    Generation,
    GenerationRecord,
    GenerationStatus,
    stored_generation,
)
from swarm_consensus.core.storage.recovery import SqlitePlace, open_recovering
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.keyvalue.protocol.operations import Put

ROBOTS = ('r1', 'r2', 'r3', 'r4', 'r5')
RECORDS = (Record('said/goal', b'said'), Record('shared', b'shared'), Record('stops', b'stops'))


class Terminal(io.StringIO):
    def isatty(self):
        return True


class Machine:
    """A machine with the swarm.yaml of five robots, and the storage of some."""

    def __init__(self, folder: Path, more: str = '') -> None:
        self.folder = folder
        self.file = folder / 'swarm.yaml'
        self.file.write_text(
            f'swarm: zoo\nrobots: [{", ".join(ROBOTS)}]\nstorage: {{folder: {folder}}}\n{more}'
        )

    def place(self, robot, below=''):
        return SqlitePlace(self.folder / 'zoo' / robot / below, 'zoo', robot)

    def store(self, robot, terms=(1, 1, 1), records=RECORDS):
        """Give a robot a log with one put for each term; the first entry is committed."""
        puts = [KeyValueCommand(f'id{n}', put=Put(f'key{n}', b'x')) for n in range(len(terms))]
        entries = tuple(
            Entry(index, term, EntryKind.COMMAND, COMMANDS.encode(put))
            for index, (term, put) in enumerate(zip(terms, puts, strict=True), 1)
        )
        first = Snapshot(SnapshotMark(0, 0, Membership(ROBOTS)), b'')
        with closing(self.place(robot).open()) as storage:
            storage.boot(1)
            storage.write(Persist(HardState(9), entries, first), records)
            if entries:
                storage.note_committed(1, entries[0].term)
        return self.load(robot)

    def load(self, robot, below=''):
        with closing(self.place(robot, below).open()) as storage:
            return storage.load()

    def copies(self, robot):
        files = self.place(robot).folder.glob('before-recovery-*/log.sqlite')
        return [self.load(robot, file.parent.name) for file in sorted(files)]

    def recover(self, *words):
        return swarm('recover', str(self.file), '--offline', *words)


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


@pytest.mark.slow
def test_the_most_advanced_log_is_recovered_once_and_a_copy_is_kept(machine):
    longer, later = machine.store('r1', (1, 1, 1, 1)), machine.store('r2', (1, 2, 2))
    code, text, _ = machine.recover('--yes')
    assert code == 0 and 'continues from entry 3 of r2' in text, text
    assert 'fenced if they return: r3, r4, r5' in text and 'The last 2 entries' in text
    assert 'no running robot was heard' in text
    after, state = machine.load('r2'), FleetState()
    restore_state(state, after.snapshot.data)
    learners = ('r1', 'r3', 'r4', 'r5')
    assert after.snapshot.mark.membership == Membership(('r2',), learners, unstarted=('r1',))
    assert state.keyvalue.get('key2') and not state.keyvalue.get('key3')
    assert (state.index, state.format) == (3 + INDEX_GAP, STORAGE_FORMAT)
    assert stored_generation(after.records).generation.survivors == ('r1',)
    assert set(RECORDS) < set(after.records)
    assert machine.copies('r2') == [later] and machine.load('r1') == longer

    assert 'recovered already' in machine.recover('--yes', '--force')[2]
    assert 'later generation' in machine.recover('--yes', '--robot', 'r1')[2]
    assert machine.load('r2') == after and machine.load('r1') == longer


def test_a_less_advanced_robot_needs_force(machine):
    machine.store('r1', (1,))
    machine.store('r2', (1, 1))
    code, _, error = machine.recover('--yes', '--robot', 'r1')
    assert code == 1 and 'recover from r2' in error
    code, text, _ = machine.recover('--yes', '--robot', 'r1', '--force')
    assert code == 0 and 'WARNING: r2 has a more advanced log' in text


@pytest.mark.parametrize(
    ('words', 'error'),
    [
        (('--survivor', 'r3', '--force'), 'a quorum of the voters still exists (r1, r2, r3)'),
        (('--robot', 'r3'), 'there is no usable log in'),
        (('--robot', 'r9'), "'r9' is not a robot"),
        (('--survivor', '../x'), "'../x' is not a robot"),
        (('--listen', 'nan'), '--listen must be'),
        (('--join', '7'), '--join needs --robot'),
        (('--join', '-1', '--robot', 'r1'), 'no generation has this number'),
    ],
)
def test_a_refusal_names_its_cause_and_changes_nothing(machine, words, error):
    before = [machine.store(robot) for robot in ('r1', 'r2')]
    code, _, text = machine.recover('--yes', *words)
    assert code == 1 and error in text, text
    assert [machine.load(robot) for robot in ('r1', 'r2')] == before
    assert sorted(os.listdir(machine.folder / 'zoo')) == ['r1', 'r2']


def test_recover_does_not_use_running_empty_or_corrupt_robots_as_source(machine):
    machine.store('r1', ())
    assert 'r1 has no log' in machine.recover('--yes')[2]
    machine.store('r2')
    with closing(machine.place('r2').open()):
        assert 'r2 is running' in machine.recover('--yes', '--robot', 'r2')[2]
        assert 'r2 runs on this machine but was not heard' in machine.recover('--yes')[2]
    machine.store('r3', (5,))
    (machine.place('r3').folder / 'log.sqlite').write_bytes(b'garbage' * 1000)
    assert 'recover from another robot' in machine.recover('--yes', '--robot', 'r3')[2]
    code, text, _ = machine.recover('--yes')
    assert code == 0 and 'unusable' in text and 'r2 has founded' in text


@pytest.mark.parametrize('words', [(), ('--robot', 'r1', '--join', '7')])
def test_recover_asks_for_confirmation(machine, monkeypatch, words):
    before = machine.store('r1')
    monkeypatch.setattr('sys.stdin', io.StringIO('yes\n'))
    code, _, error = machine.recover(*words)
    assert code == 1 and 'no terminal' in error
    assert machine.recover('--dry-run', *words)[0] == 0
    for answer in ('', 'no\n'):
        monkeypatch.setattr('sys.stdin', Terminal(answer))
        assert machine.recover(*words)[0] == 1
    assert machine.load('r1') == before and not machine.copies('r1')
    monkeypatch.setattr('sys.stdin', Terminal('yes\n'))
    assert machine.recover(*words)[0] == 0
    assert machine.copies('r1') == [before]


def test_recover_aborts_if_the_robot_ran_during_the_prompt(machine, monkeypatch):
    machine.store('r1')

    class Slow(Terminal):
        def readline(self):
            open_recovering(machine.place('r1'), robot='r1', now_ms=5).storage.close()
            return 'yes\n'

    monkeypatch.setattr('sys.stdin', Slow())
    assert 'has run in the meantime' in machine.recover()[2]
    assert not stored_generation(machine.load('r1').records).generation.number


def test_joining_fenced_robot_keeps_agreements_and_stops_and_drops_shared_state(machine):
    fence = GenerationRecord(Generation(70, origin=3), GenerationStatus.FENCED)
    before = machine.store('r1', records=(*RECORDS, fence.record()))
    assert '--join 70' in machine.recover('--yes')[2]
    assert 'fenced by generation 70' in machine.recover('--yes', '--robot', 'r1', '--join', '7')[2]
    for expected in ('Its old files are in', 'already'):
        code, text, _ = machine.recover('--yes', '--robot', 'r1', '--join', '70')
        assert code == 0 and expected in text
    after = machine.load('r1')
    assert after.hard_state.lost and not after.entries and after.incarnation > before.incarnation
    joining = GenerationRecord(fence.generation, GenerationStatus.JOINING)
    assert after.records == (joining.record(), RECORDS[0], RECORDS[2])
    assert machine.copies('r1') == [before]


@pytest.mark.slow
@pytest.mark.parametrize('action', ['recover', 'join', 'follow'])
def test_interrupted_recovery_loses_nothing_and_resumes_on_the_next_run(tmp_path, action):
    following = GenerationRecord(Generation(70), GenerationStatus.FOLLOWING).record()

    def act(machine):
        if action != 'follow':
            words = ('--robot', 'r1', '--join', '70') if action == 'join' else ()
            return machine.recover('--yes', *words)[0] == 0
        try:
            open_recovering(machine.place('r1'), robot='r1', now_ms=5).storage.close()
        except StorageError:
            return False
        return True

    for step in itertools.count():
        (folder := tmp_path / str(step)).mkdir()
        machine = Machine(folder)
        records = (*RECORDS, following) if action == 'follow' else RECORDS
        before, calls = machine.store('r1', records=records), itertools.count()

        def failing(call, calls=calls, step=step):
            def run(*arguments):
                if next(calls) >= step:
                    raise OSError(5, 'the power fails')
                return call(*arguments)

            return run

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(os, 'fsync', failing(os.fsync))
            patch.setattr(os, 'rename', failing(os.rename))
            finished = act(machine)
        assert finished or act(machine), step
        after = machine.load('r1')
        kept = stored_generation(after.records)
        assert kept.generation.number and kept.status is not GenerationStatus.FOLLOWING, step
        assert before.entries in [each.entries for each in machine.copies('r1')], step
        assert action == 'join' or set(RECORDS) < set(after.records), step
        if finished:
            break
    assert step > 3


def test_the_documented_commands_are_valid(machine, repository):
    text = (repository / 'docs' / 'backup.md').read_text()
    commands = re.findall(r'^swarm recover swarm.yaml(.*?)(?:#.*)?$', text, re.MULTILINE)
    machine.store('r1')
    assert commands
    for words in commands:
        assert machine.recover(*words.replace('robot_', 'r').split(), '--dry-run')[0] == 0, words
