"""
Checks of the membership guarantees, independent of the code under test.

On each robot: a peer's version never decreases unless the peer was forgotten in between, only the
peer itself can undo its death or departure, and a peer whose farewell was received is never
declared dead. An accusation that an isolated robot has not sent is provisional, and may be
withdrawn. Once the swarm is healed and quiet, all robots have the same, correct view.
"""

from __future__ import annotations

from collections import defaultdict

from swarm_consensus.core.members.protocol.effects import MemberEvent, News
from swarm_consensus.core.members.protocol.messages import MemberState
from swarm_testing.simulations.membership.air import Air, Robot


class Violation(AssertionError):
    """A membership guarantee is violated."""


class Checks:
    """Checker of the guarantees during a run; create it before the first robot starts."""

    def __init__(self) -> None:
        # Per boot of a robot: the highest incarnation it reported for each peer, and the
        # incarnations whose farewell it received.
        self._told: dict[tuple[str, int], dict[str, int]] = defaultdict(dict)
        self._farewells: dict[tuple[str, int], set[tuple[str, int]]] = defaultdict(set)
        self._versions: dict[tuple[str, int], dict[str, tuple[int, int, int]]] = defaultdict(dict)

    def told(self, robot: Robot, name: str, event: MemberEvent) -> None:
        """Check an event reported by a robot."""
        here = (name, robot.incarnation)
        before = self._told[here].get(event.robot, 0)
        if event.incarnation < before:
            raise Violation(f'{name} went back from boot {before}: {event}')
        self._told[here][event.robot] = event.incarnation
        of = (event.robot, event.incarnation)
        if event.news is News.LEFT:
            self._farewells[here].add(of)
        elif event.news is News.DIED and of in self._farewells[here]:
            raise Violation(f'{name} had heard the farewell: {event}')
        elif event.news is News.FORGOTTEN:
            # If the peer reappears, it is a newcomer and only its boot is known.
            self._versions[here].pop(event.robot, None)

    def look(self, air: Air) -> None:
        """Check the current views of all robots."""
        for name, robot in air.robots.items():
            if robot.swim is None:
                continue
            if robot.swim.queued_updates > len(air.robots):
                raise Violation(f'{name} has {robot.swim.queued_updates} pieces of news')
            known = self._versions[name, robot.incarnation]
            for member in robot.swim.members():
                order = (member.incarnation, member.refutations, int(member.state))
                if order < known.get(member.robot, order):
                    raise Violation(f'{name} went back to {member} from {known[member.robot]}')
                is_provisional = member.robot in robot.swim._unconfirmed
                if is_provisional and member.state in (MemberState.SUSPECT, MemberState.DEAD):
                    order = max(known.get(member.robot, ()), (*order[:2], int(MemberState.ALIVE)))
                known[member.robot] = order

    def agree(self, air: Air) -> None:
        """Check that all running robots have the same, correct view."""
        there = {name: robot for name, robot in air.robots.items() if robot.swim is not None}
        ends: dict[str, tuple[str, MemberState]] = {}
        for name, robot in there.items():
            assert robot.swim is not None
            known = {member.robot: member for member in robot.swim.members()}
            for other, its in there.items():
                if other == name:
                    continue
                found = known.get(other)
                if found is None or found.state is not MemberState.ALIVE:
                    raise Violation(f'{name} takes {other}, which is there, for {found}')
                if found.incarnation != its.incarnation:
                    raise Violation(f'{name} has {other}, boot {its.incarnation}, as {found}')
            for other, found in known.items():
                if other in there:
                    continue
                if found.state.is_member:
                    raise Violation(f'{name} takes {other}, which is not there, for {found}')
                first, state = ends.setdefault(other, (name, found.state))
                if state is not found.state:
                    raise Violation(f'{other} is {found.state!r} to {name}, {state!r} to {first}')
