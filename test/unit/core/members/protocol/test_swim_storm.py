"""
The membership guarantees hold for every seed while robots join, leave, stall and are cut off.
"""

from __future__ import annotations

import pytest
from swarm_testing.seeds import rest_in_soak, seeds
from swarm_testing.simulations.membership.checks import Violation
from swarm_testing.simulations.membership.storm import run_seed

from swarm_consensus.core.members.protocol import comparing, member_table, probes, swim


@seeds(8)
def test_membership_invariants_hold_under_random_faults(seed):
    run_seed(seed)


@pytest.mark.slow
def test_forgotten_member_rejoins_as_newcomer():
    # In this seed, a robot that all peers had forgotten, with its refutations, returns between two
    # checks.
    run_seed(7_000_037)


@pytest.mark.slow
@pytest.mark.soak
def test_same_seed_gives_same_run():
    assert run_seed(5) == run_seed(5)


def _no_refutation(monkeypatch):
    monkeypatch.setattr(swim.Swim, '_refute', lambda self, claim: None)


def _the_dead_are_never_asked(monkeypatch):
    monkeypatch.setattr(probes.Probes, '_reconnect', lambda self: setattr(
        self, '_reconnect_at', self._table.now + 100))  # fmt: skip
    monkeypatch.setattr(comparing.PushPull, 'step', lambda self, own: setattr(
        self, 'due', self._table.now + 100))  # fmt: skip


def _a_death_counts_for_more_than_a_leave(monkeypatch):
    real = member_table.MemberTable._mark_departed

    def end(self, member, state, accuser, since):
        real(self, member, member_table.MemberState.DEAD, accuser or 'somebody', since)

    monkeypatch.setattr(member_table.MemberTable, '_mark_departed', end)


def _old_boots_are_believed(monkeypatch):
    real = member_table.MemberTable.record_contact

    def heard(self, robot, incarnation, at):
        member = self.get(robot)
        if member is not None and incarnation < member.incarnation:
            member.incarnation = incarnation
        return real(self, robot, incarnation, at)

    monkeypatch.setattr(member_table.MemberTable, 'record_contact', heard)


# Each mutation has a seed that catches it; the following seeds are tried as a fallback.
@pytest.mark.slow
@pytest.mark.parametrize(
    ('mistake', 'first'),
    rest_in_soak(
        [
            (_no_refutation, 1),
            (_the_dead_are_never_asked, 1),
            (_old_boots_are_believed, 26),
            (_a_death_counts_for_more_than_a_leave, 9),
        ],
        kept=3,
    ),
)
def test_simulation_detects_injected_bug(mistake, first, monkeypatch):
    mistake(monkeypatch)
    with pytest.raises(Violation):
        for seed in range(first, first + 40):
            run_seed(seed)
