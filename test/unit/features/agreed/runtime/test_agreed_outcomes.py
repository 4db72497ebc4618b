"""Tests that outcomes fit the wire limits, whatever liars propose or a custom rule returns."""

from __future__ import annotations

from collections.abc import Callable, Iterator
import sys
from types import ModuleType

import pytest
from swarm_testing.agreed_subjects import in_force, published, settled_epoch, start_agreed
from swarm_testing.liar import Liar

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.agreed.protocol.ballots import Ballot, EpochOutcome, RequestEnd
from swarm_consensus.features.agreed.runtime.outcomes import (
    BALLOTS,
    OUTCOMES,
    ballot_of,
    encode_outcome,
    within_bounds,
)

SURE_OF_CAT = (0.9, 0.05, 0.05)


def outcome_with(*request_ids: str, reason: str = '') -> EpochOutcome:
    """Return an outcome with requests that were refused for a long reason."""
    ends = [
        RequestEnd(f'r{n}', request_id, Status.REFUSED, 'because ' * 20)
        for n, request_id in enumerate(request_ids, start=1)
    ]
    return EpochOutcome(epoch=3, reason=reason, requests=tuple(ends))


def test_outcome_within_size_limit_round_trips() -> None:
    outcome = outcome_with('a', 'b', reason='so')
    assert OUTCOMES.decode(encode_outcome(outcome, 1000)) == outcome


@pytest.mark.parametrize(
    ('bytes_max', 'kept'),
    [(500, ('a', 'é' * 60, 'c')), (300, ('a', 'é' * 60, 'c')), (150, ('a', 'c')), (120, ())],
)
def test_oversized_outcome_drops_longest_request_ids_first(
    bytes_max: int, kept: tuple[str, ...]
) -> None:
    """Overlong request IDs, which no honest robot would use, are dropped first."""
    outcome = outcome_with('a', 'é' * 60, 'c', reason='x' * 90)
    data = encode_outcome(outcome, bytes_max)
    assert len(data) <= bytes_max
    found = OUTCOMES.decode(data)
    assert isinstance(found, EpochOutcome)
    assert found.request_ids == kept
    assert (found.epoch, found.reason) == (3, 'x' * 90)


def test_outcome_that_cannot_fit_raises_instead_of_truncating() -> None:
    with pytest.raises(AssertionError, match='an outcome of .* bytes exceeds the limit of 10'):
        encode_outcome(EpochOutcome(epoch=1, voters=('r1', 'r2')), 10)


def test_ballot_with_oversized_value_is_invalid() -> None:
    for size, spoke in ((100, True), (101, False)):
        ballot = ballot_of(BALLOTS.encode(Ballot(choice='x', value=bytes(size))), 100)
        assert (ballot is not None) is spoke
    assert ballot_of(b'\xc1', 100) is None


def test_oversized_rule_result_keeps_current_decision() -> None:
    before = EpochOutcome(epoch=1, revision=1, decided_epoch=1, choice='a', voters=('r1',))
    requests = (
        RequestEnd('r1', 'one', Status.DECIDED),
        RequestEnd('r2', 'two', Status.REFUSED, 'the subject stands at revision 1'),
    )
    after = EpochOutcome(
        epoch=2, status=Status.DECIDED, revision=2, decided_epoch=2, value=bytes(9),
        requests=requests,
    )  # fmt: skip
    assert within_bounds(after, before, 9) == after
    found = within_bounds(after, before, 8)
    assert (found.epoch, found.status, found.revision, found.choice) == (
        2, Status.UNDECIDED, 1, 'a'
    )  # fmt: skip
    assert found.reason == 'the rule gives a value of 9 bytes, value_bytes_max allows 8'
    assert [end.status for end in found.requests] == [Status.UNDECIDED, Status.REFUSED]


@pytest.mark.slow
def test_liar_cannot_get_oversized_value_decided() -> None:
    swarm = start_agreed(4, keyed=True, value_bytes_max=2000)
    liar = Liar(swarm, 'r4')
    liar.say(liar.piece('map', value=bytes(4000)))
    swarm.run(1)
    for robot in ('r1', 'r2', 'r3'):
        assert settled_epoch(swarm, robot) == 1
        assert in_force(swarm, robot) == (0, '')
    liar.say(liar.piece('map', 2, value=bytes(2000)))
    swarm.run(1)
    assert in_force(swarm, 'r1') == (1, 'map')


@pytest.fixture
def rule() -> Iterator[Callable[[int], str]]:
    """Yield a factory of rules that return a value of a given size."""
    module = ModuleType('rules_of_a_test')
    sys.modules[module.__name__] = module

    def make(size: int) -> str:
        module.long = lambda votes, subject: ('cat', 1.0, bytes(size))  # type: ignore[attr-defined]
        return 'rules_of_a_test:long'

    yield make
    del sys.modules[module.__name__]


@pytest.mark.slow
def test_oversized_rule_result_is_undecided(rule: Callable[[int], str]) -> None:
    swarm = start_agreed(4, subject={'fusion': rule(3000)}, value_bytes_max=2000)
    for robot in swarm.robots:
        swarm.believe(robot, *SURE_OF_CAT)
    swarm.run(3)
    for robot in swarm.robots:
        (decision,) = published(swarm, robot, 'animal')
        assert decision.status is Status.UNDECIDED
        assert decision.reason == (
            'the rule gives a value of 3000 bytes, value_bytes_max allows 2000'
        )
