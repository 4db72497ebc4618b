"""The waits of all tests return the answer that holds, and fail with the last one."""

import asyncio
from itertools import count

import pytest
from swarm_testing.polling import until, wait_until


def test_wait_returns_the_first_answer_that_holds_and_pauses_between_questions():
    pauses = []
    assert wait_until(count().__next__, lambda n: n > 3, pause=pauses.append) == 4
    assert pauses == [0.02, 0.04, 0.08, 0.1]


def test_asyncio_wait_takes_requests_and_plain_functions():
    numbers = count()
    assert asyncio.run(until(lambda: asyncio.sleep(0, next(numbers)))) == 1
    assert asyncio.run(until(count().__next__)) == 1


def test_timeout_shows_the_last_answer():
    with pytest.raises(AssertionError, match='the last answer: no'):
        wait_until(lambda: 'no', str.isupper, timeout_s=0)
    with pytest.raises(AssertionError, match='the last answer: no'):
        asyncio.run(until(lambda: 'no', str.isupper, timeout_s=0))


def test_request_that_hangs_times_out():
    with pytest.raises(AssertionError, match='timed out'):
        asyncio.run(until(asyncio.Event().wait, timeout_s=0))


def test_timeout_of_the_request_itself_is_passed_on():
    with pytest.raises(TimeoutError):
        asyncio.run(until(lambda: asyncio.wait_for(asyncio.Event().wait(), 0)))
