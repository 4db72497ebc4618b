"""
Swarms that lose disks pass the checker, which detects known bugs.

If a change of timing makes a seed miss its bug, `python test/simulation/test_lost_disks.py BUG`
finds a new one.
"""

from __future__ import annotations

import itertools
import sys

import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.raft.identity import LogIdentity
from swarm_consensus.core.log.runtime.differing_logs import DifferingLogs
from swarm_consensus.features.stop.runtime.feature import StopFeature
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.lost_disks.run import DiskRun, run_seed


def empty_disk_votes(patch):
    on_reply = LogIdentity.on_reply

    def always_new(self, message):
        return on_reply(self, replace(message, has_started=False))

    patch.setattr(LogIdentity, 'on_reply', always_new)


def different_logs_go_on(patch):
    patch.setattr(DifferingLogs, '_set_halted', lambda self, reason: None)


def stops_wait_for_all_robots(patch):
    receive = StopFeature.receive

    def once_all_have_started(self, *arguments):
        if not self._raft.membership.unstarted:
            receive(self, *arguments)

    patch.setattr(StopFeature, 'receive', once_all_have_started)


# Each bug, the rule that it breaks, and a seed with which it does.
BUGS = {
    empty_disk_votes: ('acknowledged writes', 13),
    different_logs_go_on: ('acknowledged writes', 5),
    stops_wait_for_all_robots: ('stops', 0),
}


def broken_rule(bug, seed):
    with pytest.MonkeyPatch.context() as patch:
        bug(patch)
        try:
            DiskRun(seed).run()
        except InvariantBroken as error:
            return error.rule
    return ''


@seeds(16, costly=True)
def test_no_acknowledged_write_is_lost(seed):
    assert DiskRun(seed).run().totals['writes']


@pytest.mark.slow
@pytest.mark.parametrize('bug', BUGS)
def test_planted_bug_is_caught(bug):
    rule, seed = BUGS[bug]
    assert broken_rule(bug, seed) == rule
    DiskRun(seed).run()


@pytest.mark.slow
def test_seed_repeats_its_run():
    assert run_seed(3)[0].digest == run_seed(3)[0].digest


if __name__ == '__main__':
    (wanted,) = (bug for bug in BUGS if bug.__name__ == sys.argv[1])
    print(next(seed for seed in itertools.count() if broken_rule(wanted, seed) == BUGS[wanted][0]))
