"""Tests of watch filters and of iterator buffering for slow consumers, without a robot."""

from __future__ import annotations

from collections.abc import Coroutine
from dataclasses import replace
import inspect
from typing import Any

import pytest
from swarm_testing.expiries import expiry_of, return_of, supported

from swarm_consensus.core.client import watches
from swarm_consensus.core.client.decision_messages import decision_from
from swarm_consensus.core.client.decision_watch.selectors import PastDecisionSelector
from swarm_consensus.core.client.values import Decision, with_stamp
from swarm_consensus.core.client.watches import (
    Perishable,
    Watch,
    WatchIterator,
    as_subscription,
    matches,
)
from swarm_consensus.core.decide.values.types import Level, Status, no_answer
from swarm_consensus.core.loop.values.client_errors import NoAnswerError, OverrunError
from swarm_consensus.core.ros.convert import decision_to_message
from swarm_consensus.msg import Decision as DecisionMessage

MADE = Decision(
    *('sign/7', 2, 'stop', b'v', 0.5, Level.COMMITTED, Status.DECIDED, 9, 3),
    *('r1', ('r1',), 0.25, '', 5),
)


def run(coroutine: Coroutine[Any, Any, Any]) -> Any:
    """Step a coroutine to completion, as an executor does."""
    try:
        while True:
            coroutine.send(None)
    except StopIteration as end:
        return end.value


@pytest.mark.parametrize(
    ('asked', 'subject', 'wanted'),
    [
        ('', 'sign', True),
        ('sign', 'sign', True),
        ('sign', 'sign/7', True),
        ('sign', 'sign/7/left', True),
        ('sign', 'signs', False),
        ('sign/7', 'sign', False),
    ],
)
def test_subject_filter_matches_instances_of_subject(
    asked: str, subject: str, wanted: bool
) -> None:
    assert matches(subject, asked) is wanted


def selected(*decisions: Decision) -> list[Decision]:
    selector = PastDecisionSelector()
    for decision in decisions:
        selector.on_decision(decision)
    return selector.step()


def test_watch_of_the_past_passes_each_log_index_once() -> None:
    given = [replace(MADE, index=index) for index in (3, 5, 3, 5, 6)]
    assert [decision.index for decision in selected(*given)] == [3, 5, 6]


def test_watch_of_the_past_passes_all_fused_decisions() -> None:
    fused = replace(MADE, level=Level.FUSED, index=0)
    assert selected(fused, fused) == [fused, fused]


@pytest.mark.parametrize('level', list(Level))
def test_watch_of_the_past_passes_each_expiry_and_return(level: Level) -> None:
    first = supported(level)
    history = [first, expiry_of(first), return_of(first), expiry_of(return_of(first))]
    assert selected(*history) == history


def test_held_back_decision_is_no_duplicate() -> None:
    later = supported(subject='door/2', index=9)
    assert selected(later, supported(), supported()) == [later, supported()]


def test_iterator_skips_a_value_that_is_outdated_when_its_turn_comes() -> None:
    stream: WatchIterator[str] = WatchIterator(lambda: None, newest_only=False)
    stream.push(Perishable('old', lambda: True))
    stream.push(Perishable('current', lambda: False))
    assert run(anext(stream)) == 'current'


def test_result_without_an_answer_raises_on_request() -> None:
    lost = with_stamp(no_answer('sign', Level.COMMITTED, Status.NO_QUORUM, 'cut off'))
    with pytest.raises(NoAnswerError, match='sign: NO_QUORUM: cut off'):
        lost.raise_for_status()


def test_decision_round_trips_through_message() -> None:
    message = decision_to_message(MADE, DecisionMessage().stamp)
    assert decision_from(message) == replace(MADE, stamp_ns=0)
    message.status = 99
    with pytest.raises(ValueError, match='99'):
        decision_from(message)


def test_stream_yields_in_order_and_ends_when_watch_closes() -> None:
    stopped: list[int] = []
    stream: WatchIterator[int] = WatchIterator(lambda: stopped.append(1), newest_only=False)
    for number in (1, 2):
        stream.push(number)
    assert run(stream.__anext__()) == 1
    stream.close()
    stream.close()
    assert run(stream.__anext__()) == 2 and stopped == [1]
    with pytest.raises(StopAsyncIteration):
        run(stream.__anext__())


def test_status_stream_keeps_only_newest_value() -> None:
    stream: WatchIterator[int] = WatchIterator(lambda: None, newest_only=True)
    for number in range(5):
        stream.push(number)
    assert run(stream.__anext__()) == 4


def test_stream_push_wakes_waiting_consumer() -> None:
    stream: WatchIterator[int] = WatchIterator(lambda: None, newest_only=False)
    step = stream.__anext__()
    step.send(None)
    step.send(None)  # still waiting
    stream.push(7)
    assert run(step) == 7


def test_stream_raises_overrun_after_buffered_values(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watches, 'BACKLOG_MAX', 2)
    stream: WatchIterator[int] = WatchIterator(lambda: None, newest_only=False)
    for number in range(3):
        stream.push(number)
    assert [run(stream.__anext__()) for _ in range(2)] == [0, 1]
    with pytest.raises(OverrunError, match='read the log'):
        run(stream.__anext__())
    stream.push(3)  # the stream continues after the overrun
    assert run(stream.__anext__()) == 3


def test_watch_close_stops_its_source_once() -> None:
    stopped: list[int] = []
    watch = Watch(lambda: stopped.append(1))
    assert not watch.closed
    watch.close()
    watch.close()
    assert watch.closed and stopped == [1]


def test_filtered_callback_stays_sync_or_async_and_gets_matching_values() -> None:
    seen: list[int] = []

    async def keep(value: int) -> None:
        seen.append(value)

    def even(value: int) -> int | None:
        return value if value % 2 == 0 else None

    plain, awaited = as_subscription(seen.append, even), as_subscription(keep, even)
    assert inspect.iscoroutinefunction(awaited) and not inspect.iscoroutinefunction(plain)
    for value in (1, 2):
        plain(value)
        run(awaited(value))
    assert seen == [2, 2]


def test_stream_yields_value_pushed_just_as_wait_starts(monkeypatch: pytest.MonkeyPatch) -> None:
    """In a MultiThreadedExecutor, another thread may push a value just as the wait starts."""
    stream: WatchIterator[int] = WatchIterator(lambda: None, newest_only=False)
    make = watches.PollingFuture

    def late(*arguments: Any) -> Any:
        stream.push(7)
        return make(*arguments)

    monkeypatch.setattr(watches, 'PollingFuture', late)
    with pytest.raises(StopIteration) as end:
        stream.__anext__().send(None)
    assert end.value.value == 7
