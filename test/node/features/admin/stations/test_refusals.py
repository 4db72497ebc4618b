"""In network namespaces, a program without the right changes nothing, and each refusal counts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
import time

import pytest
from swarm_testing import guarded_swarm as guarded
from swarm_testing.fleet import on_hosts
from swarm_testing.guarded_swarm import KEYLESS, REQUESTS, REVOKED, ROBOTS, GuardedSwarm
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR
from swarm_testing.namespaces import Namespaces
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.msg import Decision

FLOOD, PER_SECOND = 2_000, 1_000
FORGED, STRANGER, REPLAYED = 'frames forged', 'frames of strangers', 'frames replayed'
ACCEPTED, REFUSED = 'calls accepted', 'calls refused'
STATION = 'evidence dropped: station_'
RIGHTS = {
    'propose': 'propose:target',
    'release_stop': 'release_stop',
    'recall': 'recall',
    'change_membership': 'change_members',
}
# The counter of frames and the counter of causes for each way to lack a valid key.
DISGUISES = {
    guarded.UNSIGNED: (FORGED, f'{STATION}wrong_key'),
    guarded.OTHER_KEY: (FORGED, f'{STATION}wrong_key'),
    guarded.UNKNOWN_KEY: (STRANGER, f'{STATION}unknown_key'),
    guarded.REVOKED_KEY: (STRANGER, f'{STATION}revoked_key'),
}

Expect = Callable[[Callable[[Counter[str]], bool]], None]


@contextmanager
def nothing_changes(swarm: GuardedSwarm) -> Iterator[Expect]:
    """Yield a function that waits until a condition holds for the growth of the counters."""
    state, before = swarm.inspector.protected(), swarm.inspector.counters()
    assert state.stops and state.voters == tuple(ROBOTS) and not state.target

    def expect(condition: Callable[[Counter[str]], bool]) -> None:
        nonlocal before
        now = wait_until(swarm.inspector.counters, lambda now: condition(now - before))
        assert now[ACCEPTED] == before[ACCEPTED]
        before = now

    yield expect
    assert swarm.inspector.protected() == state


def decide_during_floods(swarm: GuardedSwarm, frames: list[Frame], counter: str) -> int:
    """
    Flood the robot until it has counted half a flood; return the number of frames sent.

    The link drops what the robot has no time to read, so a busy machine needs several floods.
    """
    before = swarm.inspector.counters()[counter]
    sent = 0

    def count_after_a_flood() -> int:
        nonlocal sent
        flood = swarm.intruder.begin('repeat', frames, FLOOD, PER_SECOND)
        assert swarm.inspector.decide(FLOOD / PER_SECOND)
        flood.result(WAIT_S)
        sent += FLOOD
        return swarm.inspector.counters()[counter] - before

    wait_until(count_after_a_flood, lambda counted: counted > FLOOD / 2)
    return sent


def without_a_valid_key(swarm: GuardedSwarm) -> None:
    with nothing_changes(swarm) as expect:
        for disguise, counters in DISGUISES.items():
            responses, frames = swarm.intruder.ask_disguised(disguise, REQUESTS)
            assert not responses
            expect(lambda grown: all(grown[each] == len(frames) for each in counters))  # noqa: B023
            if disguise in (guarded.OTHER_KEY, guarded.REVOKED_KEY):
                sent = decide_during_floods(swarm, frames, counters[0])
                expect(lambda grown: FLOOD / 2 < grown[counters[0]] <= sent)  # noqa: B023
        assert 'not admitted' in swarm.intruder.cause(KEYLESS)
        assert 'was revoked' in swarm.intruder.cause(REVOKED)


def as_an_observer(swarm: GuardedSwarm) -> None:
    with nothing_changes(swarm) as expect:
        refusals, _ = swarm.intruder.ask(OBSERVER, REQUESTS)
        for key, right in RIGHTS.items():
            assert refusals[key].startswith('REFUSED') and f'right `{right}`' in refusals[key]
        expect(lambda grown: grown[REFUSED] == len(REQUESTS))
        flood = swarm.intruder.begin('flood', OBSERVER, REQUESTS, FLOOD, PER_SECOND)
        assert swarm.inspector.decide(FLOOD / PER_SECOND)
        ends = flood.result(WAIT_S)
        # At the limit of open urgent calls, a new one interrupts the oldest. The gateway may then
        # count that call a second time.
        evicted = ends['INTERRUPTED']
        assert ends['REFUSED'] + evicted == FLOOD, ends
        causes = (REFUSED, f'{STATION}call_rate', f'{STATION}too_many_calls', f'{STATION}late')
        expect(
            lambda grown: (
                FLOOD <= sum(grown[each] for each in causes) <= FLOOD + evicted
                and evicted <= grown[f'{STATION}too_many_calls']
            )
        )


def with_recorded_frames(swarm: GuardedSwarm) -> None:
    answers, release = swarm.intruder.ask(OPERATOR, {'release_stop': REQUESTS['release_stop']})
    assert answers['release_stop'].stops and not swarm.inspector.protected().stops
    swarm.inspector.stop()
    recorded = [*release, swarm.intruder.overhear(ROBOTS[1])]
    # The first requests for a session may have been lost, and then pass once.
    swarm.intruder.repeat(recorded, len(recorded), 100)
    with nothing_changes(swarm) as expect:
        swarm.intruder.repeat(recorded, len(recorded), 100)
        expect(lambda grown: grown[REPLAYED] == len(recorded))
    swarm.reboot_target()
    # This waits until the link reaches the new boot.
    swarm.intruder.cause(OPERATOR)
    with nothing_changes(swarm) as expect:
        swarm.intruder.repeat(recorded, len(recorded), 100)
        expect(lambda grown: grown[f'{STATION}old_session'] > 0)


def before_the_revocation(swarm: GuardedSwarm) -> None:
    swarm.inspector.remember()
    swarm.inspector.stop()
    answers, _ = swarm.intruder.ask(REVOKED, {'recall': REQUESTS['recall']})
    assert [each.text for each in answers['recall'].memories] == [guarded.SECRET]
    swarm.inspector.revoke()


def as_an_operator(swarm: GuardedSwarm) -> None:
    """Make the same requests with the same program, as the control."""
    own_key, deadline = (OPERATOR, guarded.KEYS[OPERATOR].signing_key), time.monotonic() + WAIT_S
    while swarm.inspector.protected().stops:
        assert time.monotonic() < deadline, 'a disguised call fails even with a valid key'
        swarm.intruder.ask_disguised(own_key, {'release_stop': REQUESTS['release_stop']})
    answers, _ = swarm.intruder.ask(OPERATOR, REQUESTS)
    assert answers['change_membership'].status == Decision.STATUS_DECIDED
    assert [each.text for each in answers['recall'].memories] == [guarded.SECRET]
    assert swarm.inspector.protected() == guarded.Protected(('cliff',), (), tuple(ROBOTS[:2]))


@pytest.mark.parametrize('link', rest_in_soak(['private', 'zenoh']))
def test_only_a_valid_key_with_the_right_changes_anything(processes, tmp_path, link: str) -> None:
    with (
        on_hosts(processes, Namespaces(guarded.HOSTS)) as hosts,
        guarded.guarded_swarm(hosts, processes, tmp_path, link) as swarm,
    ):
        before_the_revocation(swarm)
        without_a_valid_key(swarm)
        as_an_observer(swarm)
        with_recorded_frames(swarm)
        as_an_operator(swarm)
