"""Tests the timers of subjects against a plain dictionary."""

from __future__ import annotations

from random import Random

import pytest

from swarm_consensus.core.decide.values.timers import SubjectTimers


@pytest.mark.parametrize('seed', range(5))
def test_timers_are_due_in_order_after_any_change(seed: int) -> None:
    random = Random(seed)
    timers = SubjectTimers()
    expected: dict[str, int] = {}
    for now_ns in range(3000):
        subject = f's{random.randrange(20)}'
        due_ns = now_ns + random.choice((random.randrange(30), 1000))
        action = random.choice(('set', 'set', 'set_earlier', 'cancel', 'take_due'))
        if action == 'set':
            timers.set(subject, due_ns)
            expected[subject] = due_ns
        elif action == 'set_earlier':
            timers.set_earlier(subject, due_ns)
            expected[subject] = min(due_ns, expected.get(subject, due_ns))
        elif action == 'cancel':
            timers.cancel(subject)
            expected.pop(subject, None)
        else:
            due = sorted((at_ns, name) for name, at_ns in expected.items() if at_ns <= now_ns)
            assert timers.take_due(now_ns) == [name for _, name in due]
            expected = {name: at_ns for name, at_ns in expected.items() if at_ns > now_ns}
        assert timers.due_ns == min(expected.values(), default=None)
