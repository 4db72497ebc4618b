"""In exact mode, each robot's newest item reaches every robot once, despite radio faults."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest
from relay_swarm import PERFECT, TICK_US, TOPIC, RelaySwarm
from swarm_testing.seeds import seeds
from swarm_testing.simulations.fusion.graphs import arbitrary, cut, full, geometric, parts, ring
from swarm_testing.simulations.fusion.radio import RadioFaults

from swarm_consensus.core.decide.protocol.messages import (
    DIGESTS_MAX,
    TRAVEL_US_MAX,
    Hello,
    Items,
    RelayItem,
    Vector,
)
from swarm_consensus.core.decide.protocol.relay import KNOWN, REFUSED, Relay
from swarm_consensus.core.decide.protocol.relay_records import RelayConfig

ROUGH = RadioFaults(loss=0.3, repeated=0.1, delay_max=4)


@seeds(150)
def test_relay_converges_under_random_faults(seed: int) -> None:
    """
    All robots converge on the newest items despite loss, duplicates, reordering, splits and
    reboots.
    """
    random = Random(seed)
    robots = random.randint(2, 12)
    graph = arbitrary(robots, random)
    faults = ROUGH if random.random() < 0.7 else PERFECT
    swarm = RelaySwarm(graph, seed, faults)
    for _ in range(random.randint(1, 12)):
        what = random.random()
        robot = random.randrange(robots)
        if what < 0.6:
            swarm.say(robot, bytes([random.randrange(256)]))
        elif what < 0.75:
            swarm.reboot(robot)
        elif what < 0.9:
            side = [random.random() < 0.5 for _ in range(robots)]
            swarm.radio.graph = cut(graph, side)
        else:
            swarm.radio.graph = graph
        swarm.run(random.randint(0, 30))
    swarm.radio.graph = graph
    # An item that no peer received before its origin rebooted is lost, so publish again.
    for robot in range(robots):
        if swarm.boots[robot] > 1 or robot not in swarm.said:
            swarm.say(robot, b'now')
    swarm.settle(900)


def test_item_is_relayed_one_hop_per_round() -> None:
    """An item reaches the far side of a ring at one hop per round."""
    swarm = RelaySwarm(ring(40, Random(1)), 1)
    swarm.run(30)
    swarm.say(0, b'far')
    assert swarm.settle(100) <= 25


def test_full_mesh_relays_no_items() -> None:
    """A robot does not relay an item if its neighbours hear the origin directly."""
    swarm = RelaySwarm(full(20, Random(1)), 1)
    swarm.run(60)
    before = swarm.items_sent
    for robot in range(20):
        swarm.say(robot, b'x')
    swarm.run(60)
    assert swarm.settle(0) == 0
    assert swarm.items_sent - before == 20


@pytest.mark.slow
def test_relay_sends_fewer_items_than_flooding_in_large_swarm() -> None:
    """Flooding would make every robot send every item once."""
    swarm = RelaySwarm(geometric(100, Random(1)), 1, spread_ticks=8)
    swarm.run(60)
    before = swarm.items_sent
    for robot in range(100):
        swarm.say(robot, b'x')
    swarm.settle(400)
    assert swarm.items_sent - before < 0.6 * 100 * 100


@pytest.mark.slow
def test_late_robot_catches_up_with_few_messages() -> None:
    """Only a few neighbours update a late robot, and they skip the items it already has."""
    swarm = RelaySwarm(full(30, Random(2)), 2)
    for robot in range(30):
        swarm.say(robot, b'x')
    swarm.run(60)
    swarm.reboot(7)
    swarm.say(7, b'back')
    before = swarm.items_sent
    swarm.settle(60)
    swarm.run(60)
    # If all 29 neighbours answered, there would be 29 copies; a few answers do overlap.
    assert swarm.items_sent - before <= 10 * 30


def test_each_partition_holds_only_items_of_its_own_robots() -> None:
    """A robot's item disappears while it is unreachable and reappears when it returns."""
    graph = full(8, Random(3))
    swarm = RelaySwarm(graph, 3, near_ticks=40, far_ticks=80)
    for robot in range(8):
        swarm.say(robot, bytes([robot]))
    swarm.settle(60)
    side = [robot < 3 for robot in range(8)]
    swarm.radio.graph = cut(graph, side)
    for _ in range(200):
        swarm.run()
        for relay in swarm.relays:
            relay.set_present(relay.reachable())
    for part in parts(swarm.radio.graph):
        for robot in part:
            assert swarm.held(robot) == swarm.truth(part)
    swarm.radio.graph = graph
    for _ in range(60):
        swarm.run()
        for relay in swarm.relays:
            relay.set_present(relay.reachable())
    assert swarm.settle(0) == 0


def test_item_age_includes_travel_and_waiting_time() -> None:
    """The age is rounded up to whole ticks: never too low, and at most a tick per hop too high."""
    swarm = RelaySwarm(ring(12, Random(4)), 4)
    swarm.run(30)
    swarm.say(0, b'x')
    rounds = swarm.settle(50)
    swarm.run(20)
    for robot in range(1, 12):
        travelled = swarm.relays[robot].live_items(TOPIC)['r000'].travel_us
        hops = min(robot, 12 - robot)
        # The radio takes one round per hop, which the age does not include.
        assert (rounds + 20 - hops) * TICK_US <= travelled <= (rounds + 20 + hops) * TICK_US


# -- a single relay --------------------------------------------------------------------------------

NAMES = ('a', 'b', 'c')


def relay(admit: object = None, vouch: object = None, **settings: object) -> Relay:
    """Return the relay of robot a in boot 5."""
    config = RelayConfig('a', NAMES, 5, TICK_US)
    config = replace(config, **settings)  # type: ignore[arg-type]
    return Relay(
        config,
        Random(1),
        admit or (lambda item: 1000),  # type: ignore[arg-type]
        vouch or (lambda item: True),  # type: ignore[arg-type]
    )


def item(
    origin: str = 'c', sequence: int = 1, topic: str = TOPIC, incarnation: int = 1
) -> RelayItem:
    """Return a relay item."""
    return RelayItem(origin, incarnation, sequence, topic, b'x', 10)


def sent(one: Relay, ticks: int = 100) -> list[object]:
    """Advance the relay by `ticks` and return the messages that it sends."""
    found: list[object] = []
    for _ in range(ticks):
        one.pass_time(1)
        found += [send.message for send in one.take_effects()]
    return found


def hello(one: Relay, *heard: str, digests: tuple[tuple[str, int], ...] = ()) -> Hello:
    """Return a hello from a robot that hears the given robots."""
    mask = sum(1 << NAMES.index(name) for name in heard)
    return Hello(one.neighbours.roster, 1, 1, mask.to_bytes(1, 'little'), digests)


def test_older_item_never_replaces_newer_one() -> None:
    """Versions are compared by boot first, then by sequence number."""
    one = relay()
    one.receive('b', Items((item(sequence=3, incarnation=2),)))
    for older in (item(sequence=2, incarnation=2), item(sequence=9, incarnation=1)):
        one.receive('b', Items((older,)))
    assert one.live_items(TOPIC)['c'].version == (2, 3)
    one.receive('b', Items((item(sequence=1, incarnation=3),)))
    assert one.live_items(TOPIC)['c'].version == (3, 1)


def test_forged_item_is_neither_stored_nor_relayed() -> None:
    """A relay can neither modify nor forge another robot's item."""
    one = relay(vouch=lambda item: item.sequence == 1)
    one.receive('b', Items((item(sequence=2),)))
    assert one.live_items(TOPIC) == {}
    assert one.dropped['FORGED'] == 1
    one.receive('b', Items((item(sequence=1),)))
    assert one.live_items(TOPIC).keys() == {'c'}


def test_unsigned_item_from_origin_is_stored_but_not_relayed() -> None:
    """The origin's frame authenticates an unsigned item only for its direct receiver."""
    one = relay(vouch=lambda item: False)
    one.receive('b', hello(one, 'a'))
    one.receive('c', Items((item(),)))
    assert one.live_items(TOPIC).keys() == {'c'}
    assert not any(isinstance(message, Items) for message in sent(one))
    assert one.dropped['FORGED'] == 1


def test_item_in_own_name_is_forged_unless_from_earlier_boot() -> None:
    """An unknown item in this robot's name is forged, unless it is from an earlier boot."""
    one = relay()
    one.publish(item('a', 1, incarnation=5))
    one.receive('b', Items((item('a', 2, incarnation=5),)))
    one.receive('b', Items((item('a', 1, incarnation=6),)))
    assert one.dropped['FORGED'] == 2
    one.receive('b', Items((item('a', 7, 'other', incarnation=4),)))
    assert one.live_items('other')['a'].version == (4, 7)


def test_items_of_unknown_robots_are_counted_and_dropped() -> None:
    """Unknown robots are rejected both as senders and as origins."""
    one = relay()
    one.receive('z', Items((item(),)))
    one.receive('b', Items((item('z'),)))
    one.receive('a', Items((item(),)))
    assert one.dropped['STRANGER'] == 3
    assert one.live_items(TOPIC) == {}


def test_refused_item_is_ignored_and_known_item_is_not_requested() -> None:
    """A REFUSED item is ignored, and a KNOWN item's version is kept so it is not resent."""
    one = relay(admit=lambda item: REFUSED if item.origin == 'c' else KNOWN)
    one.receive('b', Items((item('b'), item('c'))))
    assert one.live_items(TOPIC) == {}
    one.receive('b', Vector(TOPIC, (('b', 1, 1), ('c', 1, 1))))
    [vector] = [m for m in sent(one) if isinstance(m, Vector)]
    assert vector.entries == (('b', 1, 1),)


def test_expired_item_is_dropped_and_not_accepted_again() -> None:
    """An expired item's version is remembered, so it is not accepted again."""
    one = relay(admit=lambda item: 20)
    one.receive('b', Items((item(),)))
    sent(one, 19)
    assert one.live_items(TOPIC).keys() == {'c'}
    sent(one, 1)
    assert one.live_items(TOPIC) == {}
    one.receive('b', Items((item(),)))
    assert one.live_items(TOPIC) == {}
    one.receive('b', Items((item(sequence=2),)))
    assert one.live_items(TOPIC).keys() == {'c'}


def test_topics_are_bounded_and_empty_ones_are_evicted_first() -> None:
    """Memory stays bounded however many topics the peers create."""
    one = relay(topics_max=3)
    for topic in ('t1', 't2', 't3'):
        one.receive('b', Items((item(topic=topic),)))
    one.forget('t2')
    one.receive('b', Items((item(topic='t4'),)))
    assert [topic for topic in ('t1', 't2', 't3', 't4') if one.live_items(topic)] == [
        't1',
        't3',
        't4',
    ]
    one.receive('b', Items((item(topic='t5'),)))
    assert [topic for topic in ('t1', 't3', 't4', 't5') if one.live_items(topic)] == [
        't3',
        't4',
        't5',
    ]


def test_hello_digests_cycle_through_all_topics() -> None:
    """A hello has a bounded number of digests, and cycles through all topics."""
    one = relay()
    for number in range(3 * DIGESTS_MAX - 5):
        one.receive('b', Items((item(topic=f't{number:03}'),)))
    seen: set[str] = set()
    hellos = [m for m in sent(one, 60) if isinstance(m, Hello)]
    for each in hellos[:3]:
        assert len(each.digests) == DIGESTS_MAX
        seen |= {topic for topic, _ in each.digests}
    assert len(seen) == 3 * DIGESTS_MAX - 5


def test_large_reply_is_split_into_bounded_batches() -> None:
    """Each batch respects the size limit, and no item is omitted."""
    one = relay(batch_bytes_max=400)
    for number in range(20):
        one.publish(item('a', number + 1, f't{number:03}', incarnation=5))
    one.take_effects()
    one.receive('b', hello(one))
    for number in range(20):
        one.receive('b', Vector(f't{number:03}', ()))
    batches = [m for m in sent(one) if isinstance(m, Items)]
    assert sum(len(batch.items) for batch in batches) == 20
    assert max(len(batch.items) for batch in batches) <= 8


def test_relaying_of_frequent_updates_is_rate_limited() -> None:
    """If a robot publishes every tick, its newest item is relayed every `relay_ticks`."""
    one = relay(relay_ticks=10)
    one.receive('b', hello(one, 'a'))
    relayed: list[int] = []
    for sequence in range(1, 101):
        one.receive('c', Items((item(sequence=sequence),)))
        relayed += [
            message.items[0].sequence for message in sent(one, 1) if isinstance(message, Items)
        ]
    assert 9 <= len(relayed) <= 11
    assert relayed == sorted(relayed)


def test_relaying_is_deferred_under_congestion() -> None:
    """Only hellos and the robot's own new items are sent; other messages are deferred."""
    one = relay()
    one.receive('b', hello(one, 'a', digests=((TOPIC, 1),)))
    one.receive('c', Items((item(),)))
    one.publish(item('a', 1, incarnation=5))
    held: list[object] = []
    for _ in range(40):
        one.pass_time(1)
        effects = one.take_effects(hold=True)
        held += [send.message for send in effects]
    assert {type(message).__name__ for message in held} == {'Items', 'Hello'}
    assert [m.items[0].origin for m in held if isinstance(m, Items)] == ['a']
    later = sent(one, 5)
    assert [m.items[0].origin for m in later if isinstance(m, Items)] == ['c']
    assert any(isinstance(message, Vector) for message in later)


def test_travel_time_saturates_at_wire_maximum() -> None:
    """The travel time saturates at the maximum that the wire format allows."""
    one = relay()
    old = replace(item(), travel_us=TRAVEL_US_MAX)
    one.receive('b', Items((old,)))
    sent(one, 10)
    assert one.live_items(TOPIC)['c'].travel_us == TRAVEL_US_MAX


def test_items_are_relayed_to_robot_with_different_roster() -> None:
    """A mask for a different roster is ignored, so its sender is assumed to hear no robot."""
    one = relay()
    other = Hello(one.neighbours.roster ^ 1, 1, 1, b'\xff')
    one.receive('b', other)
    one.receive('c', Items((item(),)))
    assert any(isinstance(message, Items) for message in sent(one))


def test_non_positive_relay_settings_are_rejected() -> None:
    """The error names the invalid setting."""
    with pytest.raises(ValueError, match='above 0'):
        relay(hello_ticks=0)


def test_repairs_for_many_robots_leave_in_several_steps() -> None:
    robots = tuple(f'r{number}' for number in range(20))
    config = RelayConfig('r0', robots, 1, TICK_US, copied_bytes_max=5_000)
    relay = Relay(config, Random(1), lambda item: 1_000)
    relay.for_voters = lambda topic: True
    for robot in robots[1:10]:
        relay.receive(robot, Items((RelayItem(robot, 1, 1, TOPIC, bytes(100), 0, b''),)))
    for robot in robots[10:]:
        relay.receive(robot, Vector(TOPIC, ()))
    relay.pass_time(100)
    repairs = []
    while effects := relay.take_effects():
        repairs += [send for send in effects if isinstance(send.message, Items)]
    assert sum(len(send.message.items) for send in repairs) == 9
    for send in repairs:
        assert send.to == tuple(sorted(robots[10:]))
        assert sum(item.size_bytes for item in send.message.items) * len(send.to) <= 5_000
