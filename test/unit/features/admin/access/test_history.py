"""Which changes of keys a history accepts, and which it refuses to propose."""

from __future__ import annotations

from dataclasses import fields
from random import Random

import pytest
from swarm_testing.key_changes import SWARM, key_change
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, holder, secret_of, swarm_keys

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.features.admin.access.history import key_history
from swarm_consensus.features.admin.access.history.changes import signed
from swarm_consensus.features.admin.access.history.gossip import KeyGossip
from swarm_consensus.features.admin.access.history.key_history import OVERTAKEN, KeyHistory
from swarm_consensus.features.admin.access.history.messages import KeyNews

ROBOTS = ('r1', 'r2', 'r3')
ADMIT_BOB = key_change(None, 'bob', role='operator')
BOB_REVOKES_OLGA = key_change(ADMIT_BOB, OPERATOR, revoke=holder(OPERATOR).key, author='bob')


def history(*changes) -> KeyHistory:
    found = KeyHistory(SWARM, swarm_keys(ROBOTS)['r1'].keyring())
    found.extend(changes)
    return found


def with_key(change, key):
    return signed(SWARM, replace(change, key=key), secret_of(OPERATOR))


@pytest.mark.parametrize(
    ('change', 'reason'),
    [
        (key_change(None, 'x', role='robot', author=OBSERVER), 'lacks the right `manage_keys`'),
        (key_change(None, 'x', role='operator', author='x'), 'is not admitted'),
        (key_change(None, 'x', role='robot', swarm='farm'), 'not signed by the key of "olga"'),
        (key_change(ADMIT_BOB, 'x', role='robot'), OVERTAKEN),
        (key_change(None, 'x'), 'neither admits nor revokes'),
        (key_change(None, 'r1', revoke=holder('r2').key), 'not the valid key of "r1"'),
        (key_change(None, OPERATOR, revoke=holder(OPERATOR).key), 'last key that can manage'),
        (key_change(None, OPERATOR, role='observer'), 'last key that can manage'),
        (key_change(None, 'r1', role='robot', key=1), 'use --replace'),
        (key_change(None, 'r1', role='robot', revoke=holder('r1').key), 'never valid again'),
        (key_change(None, 'r1', role='operator'), '"r1" is a robot'),
        (key_change(None, OBSERVER, role='robot'), '"otto" is a station'),
        (key_change(None, 'x', role='king'), 'there is no role "king"'),
        (key_change(None, 'x y', role='robot'), 'must be letters'),
        (with_key(ADMIT_BOB, holder('r1').key), 'that is the key of "r1"'),
        (with_key(ADMIT_BOB, bytes(32)), 'not an Ed25519 public key'),
    ],
)
def test_key_change_refusal_states_its_reason(change, reason):
    assert reason in history().refusal(change, ROBOTS)


def test_the_last_operator_may_replace_their_own_key():
    change = key_change(None, OPERATOR, role='operator', key=1, revoke=holder(OPERATOR).key)
    assert history().refusal(change, ROBOTS) == ''
    assert history(change).keyring.key(OPERATOR) == holder(OPERATOR, number=1).key


def test_key_change_signature_covers_every_field():
    other = key_change(ADMIT_BOB, 'r1', role='robot', key=1, revoke=holder('r1').key, author='bob')
    for field in fields(ADMIT_BOB):
        assert history(replace(ADMIT_BOB, **{field.name: getattr(other, field.name)})).count == 0


def test_a_revoked_operator_can_neither_continue_nor_rewrite_the_history():
    later = key_change(BOB_REVOKES_OLGA, 'x', role='robot')
    earlier = key_change(ADMIT_BOB, 'x', role='robot')
    found = history(ADMIT_BOB, BOB_REVOKES_OLGA, later, earlier)
    assert found.count == 2 and found.unverified == 'the key of "olga" was revoked'


def test_a_revoked_key_stays_invalid_even_if_a_change_admits_it():
    again = key_change(BOB_REVOKES_OLGA, OPERATOR, role='operator', author='bob')
    assert history(ADMIT_BOB, BOB_REVOKES_OLGA, again).keyring.is_revoked(OPERATOR)


def test_history_of_old_operator_is_accepted_if_only_new_operator_is_listed():
    found = KeyHistory(SWARM, Keyring([holder('bob', 'operator')]))
    found.extend([key_change(None, 'x', role='robot', author='x'), ADMIT_BOB])
    assert found.count == 0
    found.extend([key_change(None, 'x', role='robot', author='x'), ADMIT_BOB, BOB_REVOKES_OLGA])
    assert found.changes == [ADMIT_BOB, BOB_REVOKES_OLGA] and not found.problem


@pytest.mark.parametrize('seed', range(20))
def test_reordered_and_duplicate_key_changes_yield_a_history_prefix(seed):
    random, changes = Random(seed), [ADMIT_BOB, BOB_REVOKES_OLGA]
    for number in range(4):
        changes.append(key_change(changes[-1], f'x{number}', role='robot', author='bob'))
    found = history(*random.choices(changes, k=20))
    assert found.changes == changes[: found.count]
    found.extend(changes)
    assert found.changes == changes


def test_unknown_sender_cannot_gossip_key_change_that_does_not_admit_it():
    found = history()
    gossip, news = KeyGossip('r1', found), KeyNews(1, b'', ('r1',), (ADMIT_BOB,))
    gossip.receive_unproven(news, 0, lambda keyring: keyring.is_robot('stranger'))
    gossip.receive('r2', 1, KeyNews(1, b''))
    assert found.count == 0


def test_self_revoked_key_cannot_sign_further_changes():
    revoked = key_change(None, 'bob', revoke=holder('bob').key)
    found = KeyHistory(SWARM, Keyring([holder('bob', 'operator')]))
    found.extend([revoked, key_change(revoked, 'x', role='robot', author='bob')])
    assert found.count == 0 and found.unverified == 'the key of "bob" was revoked'


def test_full_history_refuses_admissions_and_has_room_to_revoke_each_key(monkeypatch):
    monkeypatch.setattr(key_history, 'KEY_CHANGES_MAX', 20)
    found, last = history(), None
    for number in range(20):
        change = key_change(last, f'guest_{number}', role='observer')
        if refusal := found.refusal(change, ROBOTS):
            break
        found.extend([last := change])
    assert 'reserved for revocations' in refusal and found.count == 7
    for name in found.keyring.holders.keys() - {OPERATOR}:
        last = key_change(last, name, revoke=found.keyring.key(name))
        assert not found.refusal(last, ROBOTS)
        found.extend([last])
    assert list(found.keyring.holders) == [OPERATOR] and found.count < 20
