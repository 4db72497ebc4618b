"""
The harness detects known Raft, agreement and client bugs, injected one at a time.

The search starts at a seed known to catch the mutation and continues through all SEEDS_MAX seeds.
`python test/simulation/test_mutations.py` searches from seed 1 and prints the first seed that
catches each mutation. Fast repair is off, so that its timers do not change which seeds do.
"""

from __future__ import annotations

from functools import partial
import importlib.util
from pathlib import Path
import sys

import pytest

from swarm_consensus.simulation import plan
from swarm_consensus.simulation.storm import run_seed

_SPEC = importlib.util.spec_from_file_location(
    'simulation_mutations', Path(__file__).with_name('mutations.py')
)
assert _SPEC is not None and _SPEC.loader is not None
mutations = importlib.util.module_from_spec(_SPEC)
_SPEC.loader.exec_module(mutations)

CAUGHT_AT = {
    'commit_by_counting_an_old_term': 47,
    'vote_not_durable': 761,
    'truncation_without_conflict': 72,
    'no_log_check_on_vote': 73,
    'stale_read_after_transfer': 21,
    'read_before_a_commit_of_the_term': 80,
    'acknowledgement_before_sync': 31,
    'no_match_check_on_append': 640,
    'two_votes_in_a_term': 1,
    'heartbeat_commits_what_may_not_match': 1743,
    'two_members_at_once': 852,
    'session_table_left_out_of_the_snapshot': 200,
    'requests_applied_again': 6,
    'a_lost_robot_votes': 184,
    'agreed_words_not_durable': 371,
    'agreed_proposal_put_in_again': 907,
    'agreed_before_what_was_caught_up': 28,
    'first_answer_of_any_attempt': 8,
    'attempt_lost_in_a_crash_has_no_effect': 49,
    'repeated_id_refused_after_unknown': 22,
}


def catch(first: int) -> tuple[int, str]:
    """Return the first failing seed and its error, starting at `first` and wrapping around."""
    for offset in range(mutations.SEEDS_MAX):
        seed = (first - 1 + offset) % mutations.SEEDS_MAX + 1
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(plan, 'RuntimeConfig', partial(plan.RuntimeConfig, loss_repair=False))
            _, error, _ = run_seed(seed)
        if error is not None:
            return seed, f'{type(error).__name__}: {error}'
    return 0, ''


@pytest.mark.parametrize('mutation', mutations.MUTATIONS, ids=lambda each: each.__name__)
def test_simulation_detects_each_injected_bug(
    mutation: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    mutation(monkeypatch)
    seed, found = catch(CAUGHT_AT[mutation.__name__])
    print(f'seed {seed}: {found}')
    assert seed, f'{mutations.SEEDS_MAX} seeds did not catch it'
    # The mutation must break an invariant, not just raise an unrelated error.
    assert 'Invariant' in found.partition(':')[0], found


def main() -> int:
    """Search for a seed that catches each mutation, starting at seed 1."""
    missed = 0
    for mutation in mutations.MUTATIONS:
        with pytest.MonkeyPatch.context() as patch:
            mutation(patch)
            seed, found = catch(1)
        missed += not seed
        print(f'{mutation.__name__}: seed {seed or "none"}: {found[:160]}', flush=True)
    return 1 if missed else 0


if __name__ == '__main__':
    sys.exit(main())
