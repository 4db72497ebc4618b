"""Tests of the encryption of single frames, and of the requests for frame keys."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, holder, stranger_keys, swarm_keys

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.keys import key_requests
from swarm_consensus.core.radio.keys.key_requests import Decryptor
from swarm_consensus.core.radio.wire.frame import (
    KEY_ID_BYTES,
    KEYED_BYTES,
    SEAL_BYTES,
    SIGNATURE_BYTES,
    Frame,
    FrameCounters,
    TrafficClass,
    is_encrypted,
)

KEYS = swarm_keys(('r1', 'r2', 'r3'))
SECRET = b'door_code=sesame4711'


class Member:
    """One process of a member. Every process has the same boot number and nonce."""

    def __init__(self, name, keys=None, listens=False):
        keys = keys or KEYS[name]
        self.keyring = keys.keyring()
        signer, _, macs, cipher = keys.authentication(self.keyring)
        self.counters = FrameCounters()
        self.framer = Framer(name, 1, 5, 6, signer, self.counters, macs, cipher)
        self.sent = []
        self.decryptor = Decryptor(cipher, self._send, self.counters, listens)

    def _send(self, *parts):
        self.sent.append(self.framer.key_frame(*parts))

    def says(self, to='', batch=SECRET, traffic_class=TrafficClass.ELECTION):
        return self.framer.frame(traffic_class, to, batch)

    def reads(self, frame, now_ns=0):
        """Return the batches that a frame makes readable."""
        released = self.decryptor.receive(frame, now_ns)
        return [each.batch for each, _ in released if not is_encrypted(each.signature)]

    def asks_and_reads(self, sender, frame, now_ns=0):
        """Return what this member reads of a frame, after the sender has seen its requests."""
        batches = self.reads(frame, now_ns)
        while self.sent:
            sender.reads(self.sent.pop(), now_ns)
        while sender.sent:
            batches += self.reads(sender.sent.pop(), now_ns)
        return batches

    def revoke(self, name):
        self.keyring.update(self.keyring.holders.values(), {self.keyring.key(name): name})


@pytest.mark.parametrize('to', ['', 'r1', 'r2', '>r2', f'>{OBSERVER}', '>nobody'])
@pytest.mark.parametrize('traffic_class', TrafficClass)
def test_frame_shows_neither_its_batch_nor_its_signature(to, traffic_class):
    sender = Member('r1')
    frame = sender.says(to, traffic_class=traffic_class)
    # A visible signature would confirm a guess of the batch.
    _, batch, signature = sender.framer.cipher.decrypt_own(frame)
    assert batch == SECRET
    assert SECRET not in frame.batch and signature[:8] not in frame.batch + frame.signature
    assert len(frame.batch + frame.signature) - len(SECRET) <= SIGNATURE_BYTES + 89


@pytest.mark.parametrize('to', ['', '>r2'])
def test_usual_frames_have_the_size_that_budgets_count(to):
    frame = Member('r1').says(to)
    assert len(frame.batch + frame.signature) - len(SECRET) == KEYED_BYTES


@pytest.mark.parametrize(
    ('sender', 'receiver'), [('r1', 'r2'), ('r1', OBSERVER), (OBSERVER, 'r1'), ('r1', OPERATOR)]
)
def test_urgent_direct_frame_needs_no_exchange(sender, receiver):
    member = Member(receiver)
    assert member.reads(Member(sender).says(f'>{receiver}')) == [SECRET]
    assert member.sent == []


def test_other_direct_frames_carry_their_key_only_for_stations():
    sender, robot = Member('r1'), Member('r2')
    bulk = TrafficClass.BULK
    assert Member(OBSERVER).reads(sender.says(f'>{OBSERVER}', traffic_class=bulk)) == [SECRET]
    assert sender.reads(Member(OPERATOR).says('>r1', traffic_class=bulk)) == [SECRET]
    frame = sender.says('>r2', traffic_class=bulk)
    assert len(frame.signature) == SEAL_BYTES
    assert robot.asks_and_reads(sender, frame) == [SECRET]


def test_clones_with_equal_headers_never_share_a_nonce():
    """Two copies of a card start with the same key, boot number and random numbers."""
    random, nonces = Random(1), {}
    for to in ('', '>r2'):
        for _ in range(300):
            batch = random.randbytes(random.randrange(3))
            frame = Member('r1').says(to, batch)
            assert frame.header.sequence == 1
            nonce = frame.signature[KEY_ID_BYTES:SEAL_BYTES]
            assert nonces.setdefault(nonce, (to, batch)) == (to, batch)


def test_broadcast_waits_one_round_trip_and_the_request_serves_both_directions():
    first, second = Member('r1'), Member('r2')
    assert second.reads(first.says(batch=b'one'), 0) == []
    assert second.reads(first.says(batch=b'two'), MILLISECOND) == []
    (request,) = second.sent
    assert first.reads(request) == []
    (grant,) = first.sent
    released = second.decryptor.receive(grant, 3 * MILLISECOND)
    waits = [(frame.batch, waited_ns // MILLISECOND) for frame, waited_ns in released]
    assert waits == [(b'one', 3), (b'two', 2)]
    assert first.reads(second.says()) == [SECRET]


def test_reboot_of_the_sender_needs_no_new_exchange():
    sender, receiver = Member('r1'), Member('r2')
    assert receiver.asks_and_reads(sender, sender.says()) == [SECRET]
    assert receiver.reads(Member('r1').says()) == [SECRET]


@pytest.mark.parametrize(('name', 'reads'), [(OPERATOR, True), ('r3', True), (OBSERVER, False)])
@pytest.mark.parametrize('to', ['', '>r2'])
def test_only_robots_and_roles_that_may_back_up_can_listen(name, reads, to):
    sender = Member('r1')
    assert Member(name, listens=True).asks_and_reads(sender, sender.says(to)) == [SECRET] * reads


@pytest.mark.parametrize('listener', [OPERATOR, 'r3'])
def test_calls_of_a_station_stay_between_it_and_the_robot(listener):
    robot, station, member = Member('r1'), Member(OBSERVER), Member(listener, listens=True)
    assert member.asks_and_reads(robot, robot.says()) == [SECRET]
    assert member.reads(station.says(f'>{listener}')) == [SECRET]
    assert member.asks_and_reads(robot, robot.says(f'>{OBSERVER}')) == []
    assert member.asks_and_reads(station, station.says('>r1')) == []


def test_key_of_its_own_calls_does_not_open_the_frames_between_robots_to_a_station():
    robot, station = Member('r1'), Member(OBSERVER, listens=True)
    assert station.reads(robot.says(f'>{OBSERVER}')) == [SECRET]
    assert station.asks_and_reads(robot, robot.says()) == []


@pytest.mark.parametrize('name', ['r3', OPERATOR])
@pytest.mark.parametrize('to', ['', '>r2', '>r3', f'>{OPERATOR}'])
def test_revoked_member_reads_nothing_new(name, to):
    sender, revoked = Member('r1'), Member(name, listens=True)
    assert revoked.asks_and_reads(sender, sender.says()) == [SECRET]
    assert revoked.reads(sender.says(f'>{name}')) == [SECRET]
    sender.revoke(name)
    assert revoked.asks_and_reads(sender, sender.says(to), SECOND) == []
    assert Member('r2').asks_and_reads(sender, sender.says(), SECOND) == [SECRET]


def test_replaced_key_reads_nothing_new():
    sender, old = Member('r1'), Member('r3')
    assert old.asks_and_reads(sender, sender.says()) == [SECRET]
    holders = [*sender.keyring.holders.values(), holder('r3', number=1)]
    sender.keyring.update(holders, {holder('r3').key: 'r3'})
    for to in ('', '>r3'):
        assert old.asks_and_reads(sender, sender.says(to), SECOND) == []
    new = Member('r3', stranger_keys('r3', KEYS['r1'], number=1))
    assert new.asks_and_reads(sender, sender.says(), 2 * SECOND) == [SECRET]


def test_stranger_with_the_name_of_a_robot_gets_no_key():
    sender, stranger = Member('r1'), Member('r3', stranger_keys('r3', KEYS['r1'], number=1))
    assert stranger.reads(sender.says()) == []
    (request,) = stranger.sent
    # The guard gets the request, and counts it as forged.
    assert list(sender.decryptor.receive(request, 0)) == [(request, 0)]
    assert sender.sent == []


def test_each_changed_byte_leaves_a_frame_unread():
    header, box, seal = Member('r1').says('>r2')
    whole = box + seal
    for at in range(len(whole)):
        changed = whole[:at] + bytes((whole[at] ^ 1,)) + whole[at + 1 :]
        assert Member('r2').reads(Frame(header, changed[: len(box)], changed[len(box) :])) == []


def test_frames_without_a_key_take_bounded_memory_and_cause_few_requests():
    receiver, random = Member('r2'), Random(1)
    header = Member('r1').says().header
    count = 10_000
    for step in range(count):
        box = random.randbytes(random.choice((50, 1_000, 60_000 if step < 50 else 3_000)))
        assert receiver.reads(Frame(header, box, random.randbytes(SEAL_BYTES)), step * 10**6) == []
    assert receiver.counters.not_for_us == count - key_requests.HELD_FRAMES_MAX
    assert 10 <= len(receiver.sent) <= 16


def test_replayed_request_is_answered_at_a_limited_rate():
    sender, receiver = Member('r1'), Member('r2')
    receiver.reads(sender.says())
    for now_ns in range(0, SECOND, MILLISECOND):
        sender.reads(receiver.sent[0], now_ns)
    assert len(sender.sent) == SECOND // key_requests.GRANT_NS


def test_frame_that_has_waited_too_long_is_discarded():
    sender, receiver = Member('r1'), Member('r2')
    receiver.reads(sender.says(batch=b'old'))
    late_ns = key_requests.HELD_NS_MAX + 1
    assert receiver.asks_and_reads(sender, sender.says(), late_ns) == [SECRET]
    assert receiver.counters.not_for_us == 1
