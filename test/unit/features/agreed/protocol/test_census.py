"""Tests that a census forgets subjects safely, also while they are being decided."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from agreement_swarm import Robot, Swarm
import pytest

from swarm_consensus.features.agreed.protocol.census import (
    LIFE_SHIFT,
    NO_CENSUS,
    CensusOutcome,
    census_ballot,
    census_of,
    life_of,
    subject_key,
)
from swarm_consensus.features.agreed.protocol.config import AgreementConfig
from swarm_consensus.features.agreed.protocol.effects import AgreementEffects, CaughtUp, Decided
from swarm_consensus.features.agreed.protocol.messages import (
    Message,
    OutcomeNotification,
    Statement,
)
from swarm_consensus.features.agreed.protocol.running import RunningInstances

CENSUS = census_of('sign/0')
NAMES = [name for number in range(2000) if census_of(name := f'sign/{number}') == CENSUS][:12]
KEEP_TICKS = 40


class ForgetfulSwarm(Swarm):
    """Robots that vote to forget a subject KEEP_TICKS after its last epoch."""

    def __init__(self, *args: object, **settings: object) -> None:
        super().__init__(*args, **settings)
        self.forgotten: Counter[str] = Counter()
        self._used: dict[tuple[str, str], int] = {}
        # By subject and life: when its newest epoch first ended.
        self._ended_at: dict[tuple[str, int], int] = {}
        self.acts.append(self._join_census)

    def config(self, name: str, lost: bool = False) -> AgreementConfig:
        return replace(super().config(name, lost), roots=('sign',))

    def vote(self, robot: Robot) -> None:
        self.carry_out(robot)
        before = self.now - KEEP_TICKS
        unused = [name for name in NAMES if self._used.get((robot.name, name), 0) <= before]
        robot.up.vote_in_census(CENSUS, unused)
        self.carry_out(robot)

    def _join_census(self) -> None:
        for robot in self.up:
            if robot.up.running_censuses.get(CENSUS) is False:
                self.vote(robot)

    def _keep(self, robot: Robot, effects: AgreementEffects) -> None:
        super()._keep(robot, effects)
        for news in effects.caught_up:
            self._used[robot.name, news.subject] = self.now

    def _hold_to_kept(self, robot: Robot, message: Message) -> None:
        # A batch may hold the last messages of a subject together with its removal, and an
        # outcome of the census together with a newer one.
        subject, row = getattr(message, 'subject', ''), robot.disk.get(f'subject/{CENSUS}')
        is_outcome = isinstance(message, OutcomeNotification)
        if subject in NAMES and row is not None:
            epoch = message.recent[-1][0] if is_outcome else message.epoch
            if life_of(epoch) < CensusOutcome.decode(row.outcome).life(subject_key(subject)):
                return
        if not (is_outcome and subject == CENSUS):
            super()._hold_to_kept(robot, message)

    def _tell(self, robot: Robot, effects: AgreementEffects) -> None:
        for subject in effects.forgotten:
            robot.outcomes.pop(subject, None)
            if epoch := robot.settled.pop(subject, 0):
                self.forgotten[subject] += 1
                idle_ticks = self.now - self._ended_at.get((subject, life_of(epoch)), 0)
                assert idle_ticks >= KEEP_TICKS, f'{self.seed}: {subject} was forgotten early'
        super()._tell(robot, effects)

    def _ended(
        self, robot: Robot, end: Decided | CaughtUp, outcome: bytes, least: int, most: int
    ) -> None:
        life = life_of(end.epoch)
        if (end.subject, end.epoch) not in self.outcomes:
            self._ended_at[end.subject, life] = self.now
        self._used[robot.name, end.subject] = self.now
        robot.settled[end.subject] = max(robot.settled.get(end.subject, 0), life << LIFE_SHIFT)
        super()._ended(robot, end, outcome, least, most)

    def converge(self) -> None:
        """Resynchronize, as differing heartbeats make the runtime do."""
        for _ in range(3):
            for robot in self.up:
                robot.up.on_reconnected()
            self.settle_down()
        assert len({robot.up.state_hash for robot in self.up}) == 1, self.report()

    def forget_all(self) -> None:
        for _ in range(KEEP_TICKS):
            self.tick()
        self.vote(self.up[0])
        self.settle_down()


def storm(seed: int) -> None:
    count, faults, lies = [(4, 1, True), (3, 1, False), (5, 2, False)][seed % 3]
    swarm = ForgetfulSwarm(
        seed, count, faults, lies, loss=0.1, repeat=0.05, crash=0.002 * (seed % 2)
    )
    random = swarm.random
    for _ in range(500):
        if random.random() < 0.1:
            swarm.begin(random.choice(NAMES))
        if random.random() < 0.05:
            swarm.vote(random.choice(swarm.up))
        if random.random() < 0.01:
            swarm.cut = set(random.sample(swarm.names, random.randint(0, faults)))
        swarm.tick()
    swarm.cut, swarm.crash = set(), 0.0
    swarm.converge()
    swarm.forget_all()
    swarm.converge()
    assert swarm.forgotten
    for robot in swarm.up:
        assert robot.up.subject_count == 0
        assert [key for key in robot.disk if CENSUS not in key] == []


@pytest.mark.parametrize(
    'seed', [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 12))]
)
def test_names_are_forgotten_and_reused_under_faults(seed: int) -> None:
    storm(seed)


@pytest.mark.slow
def test_storm_detects_epochs_that_overtake_a_census(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RunningInstances, 'awaits_census', lambda self, subject: False)
    with pytest.raises(AssertionError, match='forgotten early'):
        for seed in range(12):
            storm(seed)


def decided_swarm(**settings: int) -> ForgetfulSwarm:
    swarm = ForgetfulSwarm(1, **settings)
    swarm.run(NAMES[:1], 1)
    return swarm


def test_one_honest_ballot_keeps_a_subject() -> None:
    after = NO_CENSUS.next_outcome(5, [b'', census_ballot([7], 100), b'', None], 100)
    assert (after.life(7), after.life(8)) == (0, 5)
    later = after.next_outcome(6, [census_ballot([7, 8], 100), b'', b'', b''], 100)
    assert (later.life(7), later.life(8), later.life(9)) == (0, 5, 6)
    assert CensusOutcome.decode(later.encode()) == later


def test_lists_that_do_not_fit_forget_nothing() -> None:
    assert NO_CENSUS.next_outcome(1, [census_ballot(range(30), 100), b''], 1000) == NO_CENSUS
    assert NO_CENSUS.next_outcome(1, [census_ballot(range(20), 100), b''], 100) == NO_CENSUS


def test_census_runs_when_all_tables_are_full() -> None:
    swarm = decided_swarm(subjects_max=1, instances_max=1)
    assert swarm.begin(NAMES[1]) is None
    swarm.forget_all()
    assert swarm.begin(NAMES[1]) == (1 << LIFE_SHIFT) + 1


def test_forgotten_subject_in_a_merged_backup_is_dropped() -> None:
    swarm = decided_swarm()
    robot = swarm.up[0]
    stale = dict(robot.disk)
    swarm.forget_all()
    robot.disk.update(stale)
    swarm.boot(robot.name)
    swarm.converge()
    assert list(robot.disk) == [f'subject/{CENSUS}']


def test_robot_with_a_new_disk_does_not_vote_again_in_a_forgotten_epoch() -> None:
    swarm = decided_swarm()
    swarm.forget_all()
    swarm.swallows = lambda sender, name, message: isinstance(message, OutcomeNotification)
    robot = swarm.lose_disk('r00')
    for _ in range(20):
        swarm.tick()
    assert robot.up.next_free_epoch('sign') == 1
    assert robot.up.next_free_epoch(NAMES[0]) is None
    robot.up.receive('r01', Statement(NAMES[0], 1, True))
    assert robot.up.running_count == 0
    swarm.swallows = lambda sender, name, message: False
    swarm.converge()
    assert not robot.up.is_recovering
    assert robot.up.next_free_epoch(NAMES[0]) == (1 << LIFE_SHIFT) + 1
