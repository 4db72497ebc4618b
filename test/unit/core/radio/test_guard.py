"""Tests of which frames the guard accepts, how it counts drops, and its robustness."""

from __future__ import annotations

from dataclasses import dataclass, replace
import random
from typing import Any

from hypothesis import given
from hypothesis import strategies as st
import pytest

from swarm_consensus.core.radio.guard import Contact, FrameVerdict, Guard, Receipt
from swarm_consensus.core.radio.keys.keyring import KeyHolder, Keyring
from swarm_consensus.core.radio.keys.signing import Signer, Verifier
from swarm_consensus.core.radio.replay_windows import WINDOW
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.frame import VERSION, FrameCounters, FrameHeader, TrafficClass
from swarm_consensus.core.radio.wire.hashes import swarm_hash


@dataclass(frozen=True, slots=True)
class Note:
    text: str


CODEC: Codec[Any] = Codec({1: Note})
SWARM = swarm_hash('team')
ROBOTS = ('r1', 'r2', 'r3')
OWN_NONCE = 111
BYTES_MAX = 500


def guard() -> Guard[Any]:
    return Guard(
        robot='r1', nonce=OWN_NONCE, swarm=SWARM, robots=ROBOTS, codec=CODEC,
        frame_bytes_max=BYTES_MAX, counters=FrameCounters(),
    )  # fmt: skip


def header(**changes: Any) -> FrameHeader:
    plain = FrameHeader(VERSION, TrafficClass.LOG, SWARM, 'r2', '', 1000, 222, 1)
    return replace(plain, **changes)


def batch(*texts: str, to: tuple[str, ...] = ()) -> bytes:
    return CODEC.encode_batch([Note(text) for text in texts], to)


def counts(counters: FrameCounters) -> dict[str, int]:
    names = ('accepted', 'not_for_us', 'foreign', 'stranger', 'oversize', 'malformed', 'replayed',
             'impostor')  # fmt: skip
    found = {name: getattr(counters, name) for name in names}
    assert counters.received == sum(found.values()) == counters.accepted + counters.dropped
    return {name: count for name, count in found.items() if count}


def test_valid_frame_is_accepted_with_its_sender() -> None:
    g = guard()
    data = batch('a', 'b')
    receipt = g.receive(header(), data)
    messages = Note('a'), Note('b')
    assert receipt == Receipt(
        FrameVerdict.ACCEPTED, 'r2', messages, Contact.FIRST, incarnation=1000, broadcast=True
    )
    assert g.receive(header(sequence=2), data).contact is Contact.SAME
    assert counts(g.counters) == {'accepted': 2}
    assert g.counters.received_bytes == 2 * len(data)
    assert g.incarnation('r2') == 1000 and g.incarnation('r3') is None


@pytest.mark.parametrize(
    ('changes', 'data', 'verdict'),
    [
        ({'version': VERSION + 1}, batch('a'), FrameVerdict.FOREIGN),
        ({'version': 0}, batch('a'), FrameVerdict.FOREIGN),
        ({'swarm': SWARM + 1}, batch('a'), FrameVerdict.FOREIGN),
        ({'sender': 'r1'}, batch('a'), FrameVerdict.IMPOSTOR),
        ({'sender': 'r9'}, batch('a'), FrameVerdict.STRANGER),
        ({'sender': ''}, batch('a'), FrameVerdict.STRANGER),
        ({'sender': 'r2\0'}, batch('a'), FrameVerdict.STRANGER),
        ({'sender': '\ud800' * 10_000}, batch('a'), FrameVerdict.STRANGER),
        ({}, bytes(BYTES_MAX + 1), FrameVerdict.OVERSIZE),
        (
            {'traffic_class': TrafficClass.AGREEMENT},
            bytes(BYTES_MAX // 3 + 1),
            FrameVerdict.OVERSIZE,
        ),
        ({'traffic_class': TrafficClass.AGREEMENT}, bytes(BYTES_MAX // 3), FrameVerdict.MALFORMED),
        ({'to': 'r3'}, batch('a'), FrameVerdict.NOT_FOR_US),
        ({'to': 'nobody\0\ud800'}, batch('a'), FrameVerdict.NOT_FOR_US),
        ({'traffic_class': 5}, batch('a'), FrameVerdict.MALFORMED),
        ({'traffic_class': -1}, batch('a'), FrameVerdict.MALFORMED),
        ({'sequence': 0}, batch('a'), FrameVerdict.MALFORMED),
        ({}, b'', FrameVerdict.MALFORMED),
        ({}, b'\xff' * 20, FrameVerdict.MALFORMED),
        ({}, batch('a')[:-1], FrameVerdict.MALFORMED),
        ({}, b'\xdd\xff\xff\xff\xff', FrameVerdict.MALFORMED),
    ],
)
def test_each_drop_reason_has_its_counter(
    changes: dict[str, Any], data: bytes, verdict: FrameVerdict
) -> None:
    g = guard()
    receipt = g.receive(header(**changes), data)
    assert (receipt.verdict, receipt.sender, receipt.messages) == (verdict, '', ())
    assert counts(g.counters) == {verdict.value: 1}
    assert len(receipt.reason) <= 200
    # The dropped frame changed no state: the real sender is still a first contact.
    assert g.receive(header(), batch('a')).contact is Contact.FIRST


def test_own_echoed_frames_are_not_counted() -> None:
    g = guard()
    assert g.receive(header(sender='r1', nonce=OWN_NONCE), b'\xff').verdict is FrameVerdict.OWN
    assert g.counters == FrameCounters()


def test_impostor_messages_are_not_delivered() -> None:
    g = guard()
    receipt = g.receive(header(sender='r1', nonce=5), batch('me', to=('r3',)))
    assert receipt.messages == () and receipt.claims == ()
    assert g.receive(header(sender='r1', nonce=5), batch('me')).claims == (Note('me'),)
    for garbage in (b'\xff', bytes(BYTES_MAX + 1)):
        receipt = g.receive(header(sender='r1', nonce=5), garbage)
        assert receipt.verdict is FrameVerdict.IMPOSTOR and receipt.claims == ()
    assert counts(g.counters) == {'impostor': 4}


def test_messages_for_other_robots_are_filtered_from_shared_frame() -> None:
    g = guard()
    parts = [CODEC.encode(Note(t), to) for t, to in
             (('all', ()), ('r3', ('r3',)), ('both', ('r3', 'r1')))]  # fmt: skip
    receipt = g.receive(header(), CODEC.join(parts))
    assert receipt.messages == (Note('all'), Note('both'))
    assert g.receive(header(sequence=2), CODEC.join(parts[1:2])).messages == ()
    assert g.receive(header(sequence=3, to='r1'), batch('a')).messages == (Note('a'),)
    assert counts(g.counters) == {'accepted': 3}


def test_a_frame_is_accepted_once_in_any_order_with_gaps() -> None:
    g = guard()
    seed = 3
    rng = random.Random(seed)
    sequences = rng.sample(range(1, 900), 300)
    for sequence in sequences:
        assert g.receive(header(sequence=sequence), batch('a')).verdict is FrameVerdict.ACCEPTED
    for sequence in sequences:
        assert g.receive(header(sequence=sequence), batch('a')).verdict is FrameVerdict.REPLAYED
    assert counts(g.counters) == {'accepted': 300, 'replayed': 300}


def test_replay_windows_are_separate_per_traffic_class() -> None:
    g = guard()
    for sequence in range(2, 3 * WINDOW):
        g.receive(header(sequence=sequence, traffic_class=TrafficClass.ELECTION), batch())
    late = header(sequence=1, traffic_class=TrafficClass.BULK)
    assert g.receive(late, batch('chunk')).verdict is FrameVerdict.ACCEPTED
    assert g.receive(late, batch('chunk')).verdict is FrameVerdict.REPLAYED


def test_reboot_is_detected_and_frames_of_older_boot_are_dropped() -> None:
    g = guard()
    g.receive(header(sequence=500), batch('a'))
    receipt = g.receive(header(incarnation=1001, nonce=223, sequence=1), batch('b'))
    assert receipt.contact is Contact.REBOOTED and receipt.messages == (Note('b'),)
    assert g.receive(header(sequence=501), batch('a')).verdict is FrameVerdict.REPLAYED
    assert g.receive(header(incarnation=1001, nonce=223, sequence=2), batch('b')).contact is (
        Contact.SAME
    )
    assert g.incarnation('r2') == 1001


def test_second_nonce_for_same_incarnation_is_rejected() -> None:
    g = guard()
    g.receive(header(), batch('a'))
    assert g.receive(header(nonce=9, sequence=2), batch('a')).verdict is FrameVerdict.REPLAYED


@pytest.mark.parametrize(
    'forged',
    [
        {'sequence': 2**64 - 1},
        {'incarnation': 2**64 - 1},
        {'incarnation': 2**64 - 1, 'sequence': 2**64 - 1, 'nonce': 9},
    ],
)
@pytest.mark.parametrize('garbage', [b'', b'\xff', batch('a')[:-1], bytes(BYTES_MAX + 1)])
def test_malformed_frame_cannot_lock_out_real_sender(
    forged: dict[str, int], garbage: bytes
) -> None:
    g = guard()
    g.receive(header(), batch('a'))
    g.receive(header(**forged), garbage)
    assert g.receive(header(sequence=2), batch('b')).verdict is FrameVerdict.ACCEPTED
    assert g.incarnation('r2') == 1000


def test_replay_window_survives_removal_and_return_of_robot() -> None:
    g = guard()
    g.receive(header(), batch('a'))
    g.set_robots(['r1', 'r3'])
    assert g.receive(header(sequence=2), batch('a')).verdict is FrameVerdict.STRANGER
    g.set_robots(ROBOTS)
    assert g.receive(header(), batch('a')).verdict is FrameVerdict.REPLAYED
    assert g.receive(header(sequence=2), batch('a')).verdict is FrameVerdict.ACCEPTED


uint64 = st.integers(0, 2**64 - 1) | st.integers(0, 5)
names = st.sampled_from(['r1', 'r2', 'r3', 'r4', '']) | st.text(max_size=20)
headers = st.builds(
    FrameHeader,
    st.sampled_from([VERSION, 0, 2, 255]),
    st.integers(0, 6),
    st.sampled_from([SWARM, 0]),
    names,
    names,
    st.sampled_from([1000, 1001]) | uint64,
    st.sampled_from([OWN_NONCE, 222]) | uint64,
    uint64,
)
batches = st.one_of(
    st.binary(max_size=60),
    st.just(bytes(BYTES_MAX + 1)),
    st.lists(st.text(max_size=5), max_size=3).map(lambda texts: batch(*texts)),
)


@given(st.lists(st.tuples(headers, batches), max_size=40))
def test_guard_counters_add_up_for_random_frames(frames: list[tuple[FrameHeader, bytes]]) -> None:
    g = guard()
    own = 0
    accepted = set()
    for head, data in frames:
        receipt = g.receive(head, data)
        own += receipt.verdict is FrameVerdict.OWN
        if receipt.verdict is FrameVerdict.ACCEPTED:
            key = (head.sender, head.incarnation, head.traffic_class, head.sequence)
            assert key not in accepted
            accepted.add(key)
            assert head.sender in ('r2', 'r3') and head.to in ('', 'r1')
    counts(g.counters)
    assert g.counters.received == len(frames) - own
    assert g.counters.accepted == len(accepted)


def open_guard(guests_max: int, verifier: Verifier | None = None) -> Guard[Any]:
    return Guard(
        robot='r1', nonce=OWN_NONCE, swarm=SWARM, robots=ROBOTS, codec=CODEC,
        frame_bytes_max=BYTES_MAX, counters=FrameCounters(), guests_max=guests_max,
        verifier=verifier,
    )  # fmt: skip


BATCH = CODEC.encode_batch([Note('hello')])


def test_guests_are_accepted_up_to_limit() -> None:
    it = open_guard(2)
    for name in ('g1', 'g2'):
        assert it.receive(header(sender=name), BATCH).verdict is FrameVerdict.ACCEPTED
    assert it.receive(header(sender='g3'), BATCH).verdict is FrameVerdict.STRANGER
    # Swarm members need no guest slot, and a known guest keeps its slot.
    assert it.receive(header(sender='r3'), BATCH).verdict is FrameVerdict.ACCEPTED
    assert it.receive(header(sender='g1', sequence=2), BATCH).verdict is FrameVerdict.ACCEPTED
    assert it.receive(header(sender='g1', sequence=2), BATCH).verdict is FrameVerdict.REPLAYED
    it.forget('g2')
    assert it.receive(header(sender='g3'), BATCH).verdict is FrameVerdict.ACCEPTED
    # The replay window of a swarm member is kept.
    it.forget('r3')
    assert it.receive(header(sender='r3'), BATCH).verdict is FrameVerdict.REPLAYED


def test_malformed_frames_use_no_guest_slots() -> None:
    it = open_guard(1)
    for number in range(50):
        assert it.receive(header(sender=f'g{number}'), b'garbage').verdict is FrameVerdict.MALFORMED
    assert it.receive(header(sender='g1'), BATCH).verdict is FrameVerdict.ACCEPTED


@pytest.mark.parametrize('name', ['', 'x' * 257])
def test_guest_with_invalid_name_is_rejected(name: str) -> None:
    assert open_guard(9).receive(header(sender=name), BATCH).verdict is FrameVerdict.STRANGER


def test_guest_needs_key_in_signed_swarm() -> None:
    signer = Signer(bytes(32))
    it = open_guard(9, Verifier(Keyring([KeyHolder('g1', signer.public_key)])))
    head = header(sender='g1')
    assert it.receive(head, BATCH, signer.sign(head, BATCH)).verdict is FrameVerdict.ACCEPTED
    assert it.receive(header(sender='g1', sequence=2), BATCH).verdict is FrameVerdict.FORGED
    assert it.receive(header(sender='g2'), BATCH).verdict is FrameVerdict.STRANGER
