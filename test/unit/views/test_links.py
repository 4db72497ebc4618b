"""Tests of deriving links and partitions from the peers that each robot reports."""

from __future__ import annotations

from itertools import combinations
from random import Random

from swarm_testing.seeds import seeds

from swarm_consensus.views.links import links, parts
from swarm_consensus.views.values import LinkDirection, LinkView

ROBOTS = ('a', 'b', 'c', 'd')


def test_link_direction_is_derived_from_both_ends() -> None:
    hears = {'a': {'b', 'c'}, 'b': {'a'}, 'c': set()}
    assert links(('a', 'b', 'c'), hears) == (
        LinkView('a', 'b', LinkDirection.BOTH),
        LinkView('a', 'c', LinkDirection.ONE_WAY),
        LinkView('b', 'c', LinkDirection.NONE),
    )


def test_silent_robot_links_use_peer_reports_or_are_unknown() -> None:
    found = links(ROBOTS, {'a': {'b', 'c'}, 'b': {'a'}})
    assert LinkView('a', 'c', LinkDirection.BOTH) in found
    assert LinkView('b', 'c', LinkDirection.NONE) in found
    assert not [link for link in found if (link.first, link.second) == ('c', 'd')]


def test_robot_seen_by_no_peer_is_unreachable_and_not_a_partition() -> None:
    assert parts(ROBOTS, {'a': {'b'}, 'b': {'a'}}) == ((('a', 'b'),), ('c', 'd'))


def test_reporting_robot_without_peers_is_its_own_partition() -> None:
    assert parts(('a', 'b', 'c'), {'a': {'b'}, 'b': {'a'}, 'c': set()}) == (
        (('a', 'b'), ('c',)),
        (),
    )


def test_one_way_link_does_not_join_partitions() -> None:
    assert parts(('a', 'b'), {'a': {'b'}, 'b': set()})[0] == (('a',), ('b',))


def test_indirectly_connected_robots_form_one_partition() -> None:
    hears = {'a': {'b'}, 'b': {'a', 'c'}, 'c': {'b', 'd'}, 'd': {'c'}}
    assert parts(ROBOTS, hears) == ((ROBOTS,), ())


@seeds(50)
def test_partitions_match_the_reference_reachability_search(seed: int) -> None:
    """The partitions match a slow reference that traverses all links from each robot."""
    random = Random(seed)
    robots = [f'r{number}' for number in range(random.randint(1, 12))]
    hears: dict[str, set[str]] = {robot: set() for robot in robots if random.random() < 0.8}
    for one, other in combinations(robots, 2):
        for a, b in ((one, other), (other, one)):
            if a in hears and random.random() < 0.25:
                hears[a].add(b)

    def joined(a: str, b: str) -> bool:
        known = [y in hears[x] for x, y in ((a, b), (b, a)) if x in hears]
        return bool(known) and all(known)

    def reach(start: str) -> tuple[str, ...]:
        seen, edge = {start}, [start]
        while edge:
            here = edge.pop()
            new = {other for other in robots if other not in seen and joined(here, other)}
            seen |= new
            edge += new
        return tuple(sorted(seen))

    expected = {reach(robot) for robot in robots}
    found, out_of_reach = parts(robots, hears)
    assert set(found) == {part for part in expected if {*part} & hears.keys()}
    assert sorted(out_of_reach) == sorted(
        robot for part in expected if not {*part} & hears.keys() for robot in part
    )
    assert [len(part) for part in found] == sorted((len(part) for part in found), reverse=True)
