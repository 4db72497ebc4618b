"""Tests of the ledger: ordered revisions, and a bounded history that reports its start."""

from __future__ import annotations

from dataclasses import replace

import pytest

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.decide.values import ledger as ledger_module
from swarm_consensus.core.decide.values.ledger import Ledger
from swarm_consensus.core.decide.values.types import ANY_REVISION, Command, Decision, Status


def command(
    subject: str = 's', choice: str = 'x', request_id: str = 'r1', expected: int = ANY_REVISION
) -> Command:
    """Return a proposal command with the given fields."""
    return Command(
        request_id=request_id,
        proposer='a',
        subject=subject,
        expected_revision=expected,
        status=Status.DECIDED,
        choice=choice,
        value=b'',
        confidence=1.0,
        voters=('a',),
        elapsed_us=1000,
    )


def put(ledger: Ledger, *commands: Command, first: int = 1) -> list[Decision]:
    """Apply commands to a ledger as the log would, starting at index `first`."""
    return [ledger.apply(index, 1, each)[0] for index, each in enumerate(commands, start=first)]


def test_expected_revision_accepts_only_one_of_two_proposals() -> None:
    """The loser of a compare-and-set gets the current decision and a reason."""
    ledger = Ledger()
    won, lost = put(ledger, command(choice='x', expected=0), command(choice='y', expected=0))
    assert won.status is Status.DECIDED
    assert lost.status is Status.REFUSED
    assert (lost.choice, lost.revision) == ('x', 1)
    assert 'stands at revision 1' in lost.reason
    (next_one,) = put(ledger, command(choice='z', expected=1), first=3)
    assert next_one.revision == 2


def test_slice_gives_decisions_in_log_order_from_an_index() -> None:
    """Entries without a decision leave gaps, which the slice skips."""
    ledger = Ledger()
    put(ledger, command('a'))
    put(ledger, command('b'), command('a'), first=3)
    assert [d.index for d in ledger.history_page(1, 10, 100)] == [1, 3, 4]
    assert [d.index for d in ledger.history_page(2, 1, 100)] == [3]
    assert [d.index for d in ledger.history_page(5, 10, 100)] == []


def test_slice_is_bounded_in_bytes_and_never_empty() -> None:
    """A slice has at least one decision, so paging terminates even with large values."""
    ledger = Ledger()
    put(ledger, *(replace(command(), value=b'v' * 60) for _ in range(5)))
    assert [d.index for d in ledger.history_page(1, 10, 130)] == [1, 2]
    assert [d.index for d in ledger.history_page(3, 10, 1)] == [3]


@pytest.mark.parametrize(('count', 'size'), [(3, 10**9), (10**6, 3 * 1500)])
def test_history_is_bounded_and_reports_first_index(
    monkeypatch: pytest.MonkeyPatch, count: int, size: int
) -> None:
    """The history is bounded by count and bytes; current decisions are kept at any age."""
    monkeypatch.setattr(ledger_module, 'HISTORY_MAX', count)
    monkeypatch.setattr(ledger_module, 'HISTORY_BYTES_MAX', size)
    monkeypatch.setattr(ledger_module, '_SLACK', 7)
    ledger = Ledger()
    assert ledger.history_from == 1
    value = b'v' * (1500 - ledger_module.DECISION_OVERHEAD_BYTES - 8)
    put(ledger, command('old'), *(replace(command('new'), value=value) for _ in range(50)))
    assert ledger.history_from == 49
    assert [d.index for d in ledger.history_page(1, 100, 10**9)] == [49, 50, 51]
    assert [d.index for d in ledger.history_page(50, 100, 10**9)] == [50, 51]
    assert len({id(decision) for decision in ledger._history}) <= 4, 'kept in memory'
    old = ledger.current('old')
    assert old is not None and old.index == 1
    again = Ledger.from_image(ledger.image(), 51)
    assert again.image() == ledger.image()
    assert again.current('old') == old
    more = command('new')
    assert put(again, more, first=52) == put(ledger, more, first=52)
    assert again.image() == ledger.image()


def test_inconsistent_ledger_snapshot_is_rejected() -> None:
    """Each inconsistent image raises an error that names the problem."""
    ledger = Ledger()
    put(ledger, command('a'), command('b'))
    image = ledger.image()
    with pytest.raises(ImageError, match='decision 1 after 2'):
        Ledger.from_image(replace(image, history=image.history[::-1]), 2)
    with pytest.raises(ImageError, match='in a log of 1'):
        Ledger.from_image(image, 1)
    with pytest.raises(ImageError, match='a history of 2'):
        Ledger.from_image(replace(image, history_from=2), 2)
    wrong = (*image.history[0][:5], 99, *image.history[0][6:])
    with pytest.raises(ImageError, match='99'):
        Ledger.from_image(replace(image, history=(wrong,)), 2)
    older = (image.history[0], (image.history[0][0], *image.history[1][1:]))
    with pytest.raises(ImageError, match='two decisions in force'):
        Ledger.from_image(replace(image, older=older, history=(), history_from=3), 2)
