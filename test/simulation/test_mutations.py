"""
The storm detects known Raft, agreement and client bugs, planted one at a time.

Each bug has a recorded seed, which breaks an invariant with the bug and passes without it. A real
bug of the same kind therefore fails the second run. The robots keep the storm's configuration; a
focus changes only the faults and the clients, to make a rare bug frequent.

A change of the protocols' timing can make a seed miss its bug.
`PYTHONPATH=test/support .venv/bin/python test/simulation/test_mutations.py BUG` then finds a new
one for `RECORDED`.
"""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterator
from dataclasses import replace
import importlib.util
from pathlib import Path
import sys
from typing import NamedTuple

import pytest

from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.simulation.nemesis import SOURCES, Nemesis
from swarm_consensus.simulation.plan import Plan, draw
from swarm_consensus.simulation.storm import Storm

_SPEC = importlib.util.spec_from_file_location(
    'simulation_mutations', Path(__file__).with_name('mutations.py')
)
assert _SPEC is not None and _SPEC.loader is not None
mutations = importlib.util.module_from_spec(_SPEC)
_SPEC.loader.exec_module(mutations)

BUGS: dict[str, Callable[[pytest.MonkeyPatch], None]] = {
    each.__name__: each for each in mutations.MUTATIONS
}
# The search skips other plans: small swarms are cheap, and frequent faults reveal more.
ROBOTS = range(3, 6)
FAULTS_PER_SECOND_MIN = 6
SEED_MAX = 100_000


class Recorded(NamedTuple):
    """
    How a bug is caught.

    :param faults: fault sources that make the bug likely to show; the search tries only seeds that
        have all of them.
    :param agreed: whether the bug needs subjects at the `agreed` level.
    :param budget: whether the bug needs a byte budget, which splits appends.
    :param focus: if not 0, the run has only `faults`, this many a second, and busy writers.
    """

    seed: int
    faults: tuple[str, ...] = ()
    agreed: bool = False
    budget: bool = False
    focus: int = 0

    def plan(self) -> Plan:
        """Return the plan of the seed, with the focus."""
        plan = draw(self.seed)
        if not self.focus:
            return plan
        others = {source.__name__ for source, _, _ in SOURCES}.difference(self.faults)
        return replace(
            plan,
            absent=plan.absent | others,
            vehemence=self.focus,
            troubled_ns=2 * SECOND,
            clients=5,
            think_ns=20 * MILLISECOND,
            timeouts_ns=(100 * MILLISECOND,),
            reads=0.2,
            value_bytes=(2000,),
        )


RECORDED = {
    'commit_by_counting_an_old_term': Recorded(752, ('Stalls', 'SlowDisks'), budget=True, focus=12),
    'vote_not_durable': Recorded(6250, ('Rollbacks', 'Transfers', 'Crashes')),
    'truncation_without_conflict': Recorded(457, ('Weather',)),
    'no_log_check_on_vote': Recorded(49, ('Cuts',)),
    'read_without_a_round': Recorded(21, ('Transfers',)),
    'read_before_a_commit_of_the_term': Recorded(608, ('Transfers', 'Weather')),
    'acknowledgement_before_sync': Recorded(9, ('Crashes',)),
    'no_match_check_on_append': Recorded(640, ('Cuts', 'Crashes')),
    'two_votes_in_a_term': Recorded(1, ('Cuts',)),
    'heartbeat_commits_what_may_not_match': Recorded(105, ('Cuts',), focus=6),
    'two_members_at_once': Recorded(3506, ('Changes',)),
    'session_table_left_out_of_the_snapshot': Recorded(634, ('Rollbacks',)),
    'requests_applied_again': Recorded(105, ('Cuts',), focus=6),
    'a_lost_robot_votes': Recorded(541, ('Rots', 'Cuts')),
    'agreed_words_not_durable': Recorded(371, ('Crashes',), agreed=True),
    'agreed_proposal_put_in_again': Recorded(1011, ('Cuts',), agreed=True),
    'agreed_before_what_was_caught_up': Recorded(28, agreed=True),
    'first_answer_of_any_attempt': Recorded(822, ('FullDisks', 'SlowDisks'), focus=6),
    'attempt_lost_in_a_crash_has_no_effect': Recorded(257, ('Crashes',)),
    'repeated_id_refused_after_unknown': Recorded(9, ('Crashes',)),
}


def error_of(run: Recorded, bug: str = '') -> Exception | None:
    """Run a seed, with a planted bug if one is named; return the error that ends the run."""
    with pytest.MonkeyPatch.context() as patch:
        if bug:
            BUGS[bug](patch)
        try:
            Storm(run.seed, plan=run.plan()).run()
        except Exception as error:  # noqa: BLE001 - the callers judge the error
            return error
    return None


def breaks_invariant(error: Exception | None) -> bool:
    """Return whether an error is a broken invariant of the checker or of a robot."""
    return 'Invariant' in type(error).__name__


@pytest.mark.parametrize('bug', BUGS)
def test_recorded_seed_breaks_an_invariant_with_the_bug(bug: str) -> None:
    error = error_of(RECORDED[bug], bug)
    assert breaks_invariant(error), (
        f'seed {RECORDED[bug].seed} no longer catches {bug} (error: {error!r}). Find another with\n'
        f'    PYTHONPATH=test/support .venv/bin/python test/simulation/test_mutations.py {bug}'
    )


@pytest.mark.slow
@pytest.mark.parametrize('bug', BUGS)
def test_recorded_seed_passes_without_the_bug(bug: str) -> None:
    run = RECORDED[bug]
    Storm(run.seed, plan=run.plan()).run()


def promising_runs(recorded: Recorded, first: int) -> Iterator[Recorded]:
    """Yield the runs whose plan has what a bug needs; a plan costs far less than its run."""
    for seed in range(first, SEED_MAX + 1):
        run = recorded._replace(seed=seed)
        plan = run.plan()
        if len(plan.configs) not in ROBOTS or plan.vehemence < FAULTS_PER_SECOND_MIN:
            continue
        if plan.sharers or bool(plan.agreed) != run.agreed:
            continue
        if run.budget and not plan.configs[0].rate_per_peer:
            continue
        nemesis = Nemesis(seed, Storm(seed, plan=plan).world, plan)
        if set(run.faults) <= set(nemesis.names):
            yield run


def main() -> int:
    """Print a seed that catches one bug, and passes without it."""
    parser = argparse.ArgumentParser(description=main.__doc__)
    parser.add_argument('bug', choices=BUGS, metavar='BUG', help='a name in mutations.py')
    parser.add_argument('--first', type=int, default=1, help='the first seed to try')
    arguments = parser.parse_args()
    for run in promising_runs(RECORDED[arguments.bug], arguments.first):
        error = error_of(run, arguments.bug)
        print(f'seed {run.seed}: {error or "not caught"}', flush=True)
        if not breaks_invariant(error):
            continue
        if real := error_of(run):
            print(f'Seed {run.seed} also fails without the planted bug: {real!r}')
            return 1
        print(f'Record seed {run.seed} for {arguments.bug}.')
        return 0
    print(f'No seed up to {SEED_MAX} catches {arguments.bug}; try a focus, or other faults.')
    return 1


if __name__ == '__main__':
    with tamed_garbage_collector():
        sys.exit(main())
