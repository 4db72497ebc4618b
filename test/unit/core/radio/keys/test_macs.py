"""Tests that a MAC holds for one sender and receiver, and only while the key is valid."""

from __future__ import annotations

from dataclasses import fields, replace
from typing import Any

import pytest
from swarm_testing.keyed_swarm import holder, stranger_keys, swarm_keys

from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.guard import Contact, FrameVerdict, Guard
from swarm_consensus.core.radio.keys.keyring import KeyHolder, Keyring
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.keys.macs import Macs, _mac
from swarm_consensus.core.radio.keys.signing import SignedFrame, Verifier
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import (
    MAC_BYTES,
    SIGNATURE_BYTES,
    VERSION,
    Frame,
    FrameCounters,
    FrameHeader,
    TrafficClass,
)

ROBOTS = ('r1', 'r2', 'r3')
KEYS = swarm_keys(ROBOTS)
BATCH = MESSAGES.encode_batch([Presence(probing=False)])
LOG = TrafficClass.LOG


def framer(keys: Keys, incarnation: int = 5) -> Framer:
    signer, _, macs, _ = keys.authentication(keys.keyring())
    return Framer(keys.robot, 1, incarnation, 6, signer, FrameCounters(), macs)


def guard(robot: str, keyring: Keyring | None = None) -> Guard[Any]:
    _, verifier, macs, _ = KEYS[robot].authentication(keyring or KEYS[robot].keyring())
    return Guard(
        robot=robot, nonce=1, swarm=1, robots=ROBOTS, codec=MESSAGES, frame_bytes_max=9_000,
        counters=FrameCounters(), verifier=verifier, macs=macs,
    )  # fmt: skip


def macs_of(robot: str) -> Macs:
    return Macs(KEYS[robot].signing_key, KEYS[robot].keyring().key)


@pytest.mark.parametrize('traffic_class', TrafficClass)
@pytest.mark.parametrize('to', ['', 'r1', '@16', '>r1'])
def test_only_direct_frames_not_used_as_proof_get_mac(traffic_class, to) -> None:
    frame = framer(KEYS['r2']).frame(traffic_class, to, BATCH)
    has_mac = to == '>r1' and traffic_class is not TrafficClass.AGREEMENT
    assert len(frame.signature) == (MAC_BYTES if has_mac else SIGNATURE_BYTES)
    assert Verifier(KEYS['r1'].keyring()).verify_proof(SignedFrame.of(frame)) is not has_mac


@pytest.mark.parametrize(('sender', 'receiver'), [('r1', 'r2'), ('r2', 'r1')])
def test_the_receiver_accepts_a_mac_once(sender: str, receiver: str) -> None:
    frame, it = framer(KEYS[sender]).frame(LOG, f'>{receiver}', BATCH), guard(receiver)
    # The agreement needs the frame to reject its messages outside the class AGREEMENT.
    assert it.receive(*frame).frame == frame
    assert it.receive(*frame).verdict is FrameVerdict.REPLAYED


def test_a_mac_covers_every_field_and_the_batch() -> None:
    header, batch, mac = framer(KEYS['r2']).frame(LOG, '>r1', BATCH)
    macs = macs_of('r1')
    assert macs.is_valid(header, batch, mac) and not macs.is_valid(header, batch + b'\0', mac)
    for field in fields(header):
        old = getattr(header, field.name)
        new = old.replace('r2', 'r3').replace('r1', 'r3') if isinstance(old, str) else old + 1
        assert not macs.is_valid(replace(header, **{field.name: new}), batch, mac), field.name
    assert not macs.is_valid(replace(header, sequence=2**64), batch, mac)


def test_mac_key_is_specific_to_pair_and_direction() -> None:
    claimed = FrameHeader(VERSION, LOG, 1, 'r2', '>r1', 5, 6, 1)
    assert guard('r1').receive(claimed, BATCH, macs_of('r3').create(claimed, BATCH)).verdict is (
        FrameVerdict.FORGED
    )
    reflected = replace(claimed, to='>r2')
    assert not macs_of('r1').is_valid(reflected, BATCH, macs_of('r1').create(reflected, BATCH))


@pytest.mark.parametrize(('traffic_class', 'to'), [(TrafficClass.AGREEMENT, '>r1'), (LOG, 'r1')])
def test_a_correct_mac_is_refused_where_a_signature_is_required(traffic_class, to) -> None:
    header = FrameHeader(VERSION, traffic_class, 1, 'r2', to, 5, 6, 1)
    frame = Frame(header, BATCH, _mac(macs_of('r2').pair_keys('r1').send_key, header, BATCH))
    it = guard('r1')
    assert macs_of('r1').is_valid(*frame) and it.receive(*frame).verdict is FrameVerdict.FORGED


@pytest.mark.parametrize('to', ['', '>r1'])
def test_revoked_key_is_rejected_immediately_and_new_key_is_accepted(to: str) -> None:
    keyring, old = KEYS['r1'].keyring(), framer(KEYS['r2'])
    it = guard('r1', keyring)
    assert it.receive(*old.frame(LOG, to, BATCH)).verdict is FrameVerdict.ACCEPTED
    revoked = {holder('r2').key: 'r2'}
    keyring.update(keyring.holders.values(), revoked)
    assert it.receive(*old.frame(LOG, to, BATCH)).verdict is FrameVerdict.FORGED
    keyring.update([*keyring.holders.values(), holder('r2', number=1)], revoked)
    assert it.receive(*old.frame(LOG, to, BATCH)).verdict is FrameVerdict.FORGED
    new = framer(stranger_keys('r2', KEYS['r1'], 1), incarnation=1)
    assert it.receive(*new.frame(LOG, to, BATCH)).contact is Contact.REBOOTED


@pytest.mark.parametrize('key', [None, bytes(32)])
def test_a_receiver_without_a_usable_key_gets_signatures(key: bytes | None) -> None:
    keyring = Keyring([] if key is None else [KeyHolder('r1', key)])
    sender = replace(framer(KEYS['r2']), macs=Macs(KEYS['r2'].signing_key, keyring.key))
    assert len(sender.frame(LOG, '>r1', BATCH).signature) == SIGNATURE_BYTES
