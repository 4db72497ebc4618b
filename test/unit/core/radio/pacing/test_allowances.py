"""Tests the limits per sender at the guard, and the frames of stations."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any

import pytest
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, stranger_keys, swarm_keys
import zstandard

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.log.raft.messages import AppendEntries
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.guard import STATIONS_MAX, FrameVerdict, Guard
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.pacing import allowances as limits
from swarm_consensus.core.radio.pacing.allowances import Allowances
from swarm_consensus.core.radio.replay_windows import STATION_PROCESSES_MAX
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import (
    STATION_INCARNATION,
    Frame,
    FrameCounters,
    TrafficClass,
)

ROBOTS = ('r1', 'r2', 'r3')
KEYS = swarm_keys(ROBOTS)
ACCEPTED, OVERSIZE, FORGED = FrameVerdict.ACCEPTED, FrameVerdict.OVERSIZE, FrameVerdict.FORGED
ELECTION, LOG, BULK = TrafficClass.ELECTION, TrafficClass.LOG, TrafficClass.BULK
SMALL = MESSAGES.encode_batch([Presence(probing=False)])
MANY_MESSAGES = zstandard.compress(MESSAGES.encode_batch([Presence(probing=False)] * 1024))
ENTRIES = (Entry(8, 5, EntryKind.COMMAND, b''),) * 2_000
MANY_ITEMS = zstandard.compress(MESSAGES.encode_batch([AppendEntries(5, 'r2', 7, 4, ENTRIES, 6)]))
MANY_BYTES = zstandard.compress(bytes(60_000))


class Receiver:
    """The guard of r1, with limits."""

    def __init__(self, *, keyed: bool = True, stations: bool = True) -> None:
        self.keyring = KEYS['r1'].keyring()
        _, verifier, macs, _ = KEYS['r1'].authentication(self.keyring) if keyed else (None,) * 4
        self.allowances = Allowances()
        self.guard: Guard[Any] = Guard(
            robot='r1', nonce=1, swarm=1, robots=ROBOTS, codec=MESSAGES, frame_bytes_max=60_000,
            counters=FrameCounters(), verifier=verifier, macs=macs, allowances=self.allowances,
            stations=stations,
        )  # fmt: skip

    def step(self, now_ns: int, *frames: Frame) -> Counter[FrameVerdict]:
        self.allowances.begin_step(now_ns)
        found = Counter(self.guard.receive(*frame).verdict for frame in frames)
        counters = self.guard.counters
        assert counters.received == counters.accepted + counters.dropped
        return found


def sender(keys: Keys | str, nonce: int = 6) -> Framer:
    """Return the framer of a robot or station; a name instead of keys gives unsigned frames."""
    name = keys if isinstance(keys, str) else keys.robot
    signer, _, macs, _ = (
        (None,) * 4 if isinstance(keys, str) else keys.authentication(keys.keyring())
    )
    incarnation = 5 if name in ROBOTS else STATION_INCARNATION
    return Framer(name, 1, incarnation, nonce, signer, FrameCounters(), macs)


def frames(framer: Framer, count: int, batch: bytes = SMALL, of_class: int = LOG) -> list[Frame]:
    return [framer.frame(of_class, '>r1', batch) for _ in range(count)]


@pytest.mark.parametrize('batch', [MANY_MESSAGES, MANY_ITEMS, MANY_BYTES], ids=len)
def test_compression_bombs_are_limited_per_step_and_others_are_served(batch) -> None:
    assert len(batch) < 100
    it, flood, honest = Receiver(), sender(KEYS['r2']), sender(KEYS['r3'])
    first = it.step(0, *frames(flood, 100, batch))
    later = it.step(0, *frames(flood, 100, batch))
    assert 50 <= first[OVERSIZE] < 94 <= later[OVERSIZE] < 100
    assert it.step(0, *frames(flood, 100, batch), *frames(honest, 100))[ACCEPTED] >= 100
    (limited,) = it.allowances.limited_senders()
    assert (limited.name, limited.excess) == ('r2', it.guard.counters.oversize)
    assert limited.problem.startswith('r2 sends more than its limit')
    assert it.step(limits.REPORT_NS, *frames(flood, 1)) == {ACCEPTED: 1}
    assert it.allowances.limited_senders() == (replace(limited, problem=''),)


def test_robot_is_not_rate_limited_while_receiver_keeps_up() -> None:
    it, fast = Receiver(), sender(KEYS['r2'])
    for _ in range(60):
        assert it.step(0, *frames(fast, 256)) == {ACCEPTED: 256}


def test_leader_may_fill_append_window_but_not_flood_other_classes() -> None:
    it, leader = Receiver(), sender(KEYS['r2'])
    for of_class, limited in ((LOG, False), (BULK, True)):
        it.allowances.begin_step(0, leader='r2')
        for frame in frames(leader, 64, MANY_ITEMS, of_class):
            it.guard.receive(*frame)
        assert bool(it.allowances.limited_senders()) is limited


def test_reassembled_batches_count_against_allowance() -> None:
    it, flood = Receiver(), sender(KEYS['r2'])
    header, whole = frames(flood, 1)[0].header, flood.sign_batch(LOG, MANY_MESSAGES)
    decoded = sum(bool(it.guard.receive_reassembled(header, whole).messages) for _ in range(400))
    assert 30 < decoded < 50 and it.allowances.limited_senders()[0].excess == 400 - decoded


def test_station_rate_limit_spans_its_processes_but_allows_stop() -> None:
    it, processes = Receiver(), [sender(KEYS[OBSERVER], nonce) for nonce in range(10)]
    accepted = 0
    for step in range(200):
        flood = frames(processes[step % 10], 2, MANY_MESSAGES, BULK)
        accepted += it.step(step * 5 * MILLISECOND, *flood)[ACCEPTED]
    work = accepted * 1024 * limits.MESSAGE_WORK
    assert work == pytest.approx(limits.STATION_BURST + limits.STATION_WORK_PER_SECOND, rel=0.1)
    others = *frames(processes[0], 9, of_class=ELECTION), *frames(sender(KEYS[OPERATOR]), 9)
    assert it.step(SECOND, *others) == {ACCEPTED: 18}


@pytest.mark.parametrize('keyed', [True, False])
def test_forged_frames_do_not_consume_allowance_of_claimed_sender(keyed: bool) -> None:
    it, real = Receiver(keyed=keyed), sender(KEYS['r2'] if keyed else 'r2')
    forger = sender(stranger_keys('r2', KEYS['r1'], 1) if keyed else 'r2')
    assert it.step(0, *frames(forger, 1_000, MANY_BYTES)).keys() <= {FORGED, FrameVerdict.MALFORMED}
    assert it.step(0, *frames(real, 30, MANY_MESSAGES)) == {ACCEPTED: 30}
    assert not it.allowances.limited_senders()


@pytest.mark.parametrize('replayed_probe', [False, True])
def test_failed_signature_checks_are_bounded_per_sender_and_spare_macs(replayed_probe) -> None:
    it, real = Receiver(), sender(KEYS['r2'])
    wasted = real.frame(ELECTION, 'r2', SMALL)
    if not replayed_probe:
        wasted = real.frame(ELECTION, '', SMALL)._replace(signature=bytes(64))
    found = it.step(SECOND, *[wasted] * 5_000)
    assert 5_000 - found[OVERSIZE] == -(-limits.UNPROVEN_BURST // limits.SIGNATURE_WORK)
    spared = *frames(real, 1), sender(KEYS['r3']).frame(ELECTION, '', SMALL)
    assert it.step(SECOND, *spared) == {ACCEPTED: 2}
    (limited,) = it.allowances.limited_senders()
    assert (limited.name, limited.excess, limited.unchecked) == ('r2', 0, found[OVERSIZE])
    # A thousand a second cost the named robot nothing.
    for step in range(1, 200):
        found = it.step(SECOND + step * MILLISECOND, wasted, real.frame(ELECTION, '', SMALL))
        assert step < 5 or (found[ACCEPTED], found[OVERSIZE]) == (1, 0)


def test_each_process_of_a_station_has_its_own_replay_window() -> None:
    it = Receiver()
    first = [frames(sender(KEYS[OPERATOR], n), 1)[0] for n in range(STATION_PROCESSES_MAX)]
    assert it.step(0, *first) == {ACCEPTED: len(first)}
    assert it.step(0, *first) == {FrameVerdict.REPLAYED: len(first)}
    assert it.guard.receive(*first[0]).station and it.guard.incarnation(OPERATOR) is None


def test_a_station_needs_a_valid_key_and_cannot_pass_as_a_robot() -> None:
    it = Receiver()
    it.keyring.update(it.keyring.holders.values(), {it.keyring.key(OPERATOR): OPERATOR})
    for framer, verdict in (
        (sender(KEYS[OPERATOR]), FrameVerdict.STRANGER),
        (sender('unknown'), FrameVerdict.STRANGER),
        (sender(OBSERVER), FORGED),
        (sender(stranger_keys(OBSERVER, KEYS['r1'], 1)), FORGED),
        (replace(sender(KEYS[OBSERVER]), incarnation=7), FrameVerdict.STRANGER),
        (sender(KEYS[OBSERVER]), ACCEPTED),
    ):
        receipt = it.guard.receive(*frames(framer, 1)[0])
        assert (receipt.verdict, receipt.station) == (verdict, True), framer
    closed = Receiver(stations=False)
    assert closed.step(0, *frames(sender(KEYS[OBSERVER]), 1)) == {FrameVerdict.STRANGER: 1}


def test_fake_stations_use_bounded_memory_without_keys() -> None:
    it = Receiver(keyed=False)
    for number in range(3 * STATIONS_MAX):
        assert it.step(0, *frames(sender(f's{number}'), 1)) == {ACCEPTED: 1}
    assert len(it.guard._stations._names) == len(it.allowances._ordinary) == STATIONS_MAX
