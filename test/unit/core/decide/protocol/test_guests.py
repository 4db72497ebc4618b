"""Guests are heard and served as neighbours, but never appear in a mask on the wire."""

from __future__ import annotations

from swarm_consensus.core.decide.protocol.messages import Hello
from swarm_consensus.core.decide.protocol.neighbours import Neighbours

NAMED = ('r1', 'r2', 'r3')


def hello(neighbours: Neighbours, heard: int) -> Hello:
    return Hello(
        roster=neighbours.roster, incarnation=1, beat=1, heard=bytes((heard,)), digests=(), signs=()
    )


def test_guest_is_neighbor_but_absent_from_masks() -> None:
    it = Neighbours('r1', NAMED, 100, 200)
    it.join('guest')
    assert it.on_hello('r2', hello(it, 0b111), 0)
    assert it.on_hello('guest', hello(it, 0b001), 0)
    assert it.count == 2 and it.is_in_range('r2') and it.is_in_range('guest')
    assert it.mask() == b'\x02'
    # Averaging uses only the swarm's own robots.
    assert set(it.neighbour_masks()) == {1}
    # No robot is known to hear the guest, so its items are relayed; r2 hears r3, but the guest does
    # not.
    assert list(it.out_of_range_of('guest')) == ['r2']
    assert list(it.out_of_range_of('r3')) == ['guest']
    # The guest does not hear r2, and the guest's own heartbeats have no slot on the wire.
    assert it.heartbeats_to_relay(1) == ((1, 1, 1),)


def test_slots_of_departed_guests_are_reused() -> None:
    it = Neighbours('r1', NAMED, 100, 200)
    for number in range(100):
        it.join(f'guest {number}')
        it.on_hello(f'guest {number}', hello(it, 0), number)
        assert it.indexes[f'guest {number}'] == 3
        it.leave(f'guest {number}')
    assert it.count == 0 and set(it.indexes) == set(NAMED)
    # The swarm's own robots keep their slots.
    it.leave('r2')
    assert it.indexes['r2'] == 1


def test_own_slot_of_guest_is_not_reassigned() -> None:
    it = Neighbours('guest', NAMED, 100, 200)
    it.join('other')
    assert (it.indexes['guest'], it.indexes['other']) == (3, 4)
    it.leave('guest')
    assert it.indexes['guest'] == 3


def test_received_mask_cannot_refer_to_guest() -> None:
    it = Neighbours('r1', NAMED, 100, 200)
    it.join('guest')
    it.on_hello('r2', hello(it, 0b1111_1111), 0)
    assert list(it.out_of_range_of('guest')) == ['r2']
