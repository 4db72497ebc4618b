"""The members of the swarm: who is there, who leads and who votes."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.client.methods import ClientMethods
from swarm_consensus.client.polling_future import PollingFuture
from swarm_consensus.client.twins import Twin, awaited, iterated
from swarm_consensus.client.values import Leadership, Members
from swarm_consensus.client.watches import Stream, Watch
from swarm_consensus.decision.types import Status
from swarm_consensus.msg import SwarmStatus
from swarm_consensus.nodes.same_fields import from_message
from swarm_consensus.protocols.values import value
from swarm_consensus.srv import ChangeMembership, TransferLeadership


@value
class Member:
    """
    The state of a robot of the swarm.

    :param alive: the robot is there.
    :param incarnation: number of its boot, higher after each restart; 0: the robot was never heard.
    :param guest: neither swarm.yaml nor the log names it.
    """

    robot: str
    alive: bool
    incarnation: int
    guest: bool = False


class MemberChanges:
    """Finds which robots have changed from one status of the swarm to the next."""

    def __init__(self) -> None:
        self._known: dict[str, Member] = {}

    def take(self, status: SwarmStatus) -> list[Member]:
        """Return how those robots are that have changed."""
        now = {
            peer.robot: Member(peer.robot, peer.alive, peer.incarnation, peer.guest)
            for peer in status.peers
        }
        now[status.robot] = Member(status.robot, True, status.incarnation, status.guest)
        # A guest that has left is forgotten soon: it is told once, and forgotten here as well.
        gone = [
            Member(robot, False, member.incarnation, member.guest)
            for robot, member in self._known.items()
            if robot not in now
        ]
        changed = [
            member
            for member in sorted([*now.values(), *gone], key=lambda member: member.robot)
            if self._has_changed(member)
        ]
        self._known = now
        return changed

    def _has_changed(self, member: Member) -> bool:
        known = self._known.get(member.robot)
        return (
            known is None
            or (known.alive, known.guest) != (member.alive, member.guest)
            or (
                # Another robot may not have heard of it yet.
                member.incarnation > known.incarnation
            )
        )


class AdministrationMethods(ClientMethods):
    """What `SwarmClient` can do with the members of the swarm."""

    def member_changes(self) -> Stream[Member]:
        """Iterate over the states of all robots of the swarm, and then over each change."""

        def begin(push: Callable[[Member], None], group: CallbackGroup) -> Watch:
            changes = MemberChanges()

            def receive(status: SwarmStatus) -> None:
                for member in changes.take(status):
                    push(member)

            return self._connection.listen(SwarmStatus, 'swarm_status', receive, group, depth=1)

        return self._connection.stream(begin)

    def transfer_leadership(
        self, target: str = '', *, timeout: float = 2.0
    ) -> PollingFuture[Leadership]:
        """
        Make another robot the leader, for example before this one is switched off.

        :param target: a voter; empty: the fittest one.
        :param timeout: s; afterwards the status is NO_QUORUM or UNKNOWN.
        :returns: the `Leadership`.
        """
        return self._connection.ask(
            TransferLeadership,
            'transfer_leadership',
            TransferLeadership.Request(target=target),
            convert=partial(from_message, Leadership),
            otherwise=lambda why: Leadership(Status.UNKNOWN, why, ''),
            timeout=timeout,
        )

    def change_membership(
        self, voters: Sequence[str], learners: Sequence[str] = (), *, timeout: float = 10.0
    ) -> PollingFuture[Members]:
        """
        Choose which robots vote and which only hold the log; a robot in neither list leaves.

        :param voters: each must be a voter or a learner already.
        :param timeout: s; afterwards the status is NO_QUORUM or UNKNOWN.
        :returns: the `Members`.
        """
        return self._connection.ask(
            ChangeMembership,
            'change_membership',
            ChangeMembership.Request(voters=list(voters), learners=list(learners)),
            convert=partial(from_message, Members),
            otherwise=lambda why: Members(Status.UNKNOWN, why, (), ()),
            timeout=timeout,
        )


class AsyncioAdministrationMethods(Twin):
    """`AdministrationMethods` for asyncio programs."""

    transfer_leadership = awaited(AdministrationMethods.transfer_leadership)
    change_membership = awaited(AdministrationMethods.change_membership)
    member_changes = iterated(AdministrationMethods.member_changes)
