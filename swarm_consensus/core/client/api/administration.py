"""Client methods for swarm membership: liveness, leader and voters."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.limits import NAME_CHARACTERS_MAX, Measure, measure_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, iterated
from swarm_consensus.core.client.values import Leadership, Members
from swarm_consensus.core.client.watches import Watch, WatchIterator
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.msg import SwarmStatus
from swarm_consensus.srv import ChangeMembership, TransferLeadership


@value
class Member:
    """
    The state of one robot in the swarm.

    :param alive: whether the robot is alive.
    :param incarnation: boot number, which increases with each restart; 0 if the robot was never
        seen.
    :param guest: whether the robot is in neither swarm.yaml nor the Raft log.
    """

    robot: str
    alive: bool
    incarnation: int
    guest: bool = False


class MemberChanges:
    """Detects which robots have changed between successive swarm statuses."""

    def __init__(self) -> None:
        self._known: dict[str, Member] = {}

    def update(self, status: SwarmStatus) -> list[Member]:
        """Return the new state of each robot that has changed."""
        now = {
            peer.robot: Member(peer.robot, peer.alive, peer.incarnation, peer.guest)
            for peer in status.peers
        }
        now[status.robot] = Member(status.robot, True, status.incarnation, status.guest)
        # A guest that has left soon disappears from the status: report it once, then drop it.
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
                # Ignore lower values: another robot may not know of the restart yet.
                member.incarnation > known.incarnation
            )
        )


class AdministrationMethods(ClientMethods):
    """`SwarmClient` methods for swarm membership."""

    def member_changes(self) -> WatchIterator[Member]:
        """Iterate over the states of all robots of the swarm, and then over each change."""

        def begin(push: Callable[[Member], None], group: CallbackGroup) -> Watch:
            changes = MemberChanges()

            def receive(status: SwarmStatus) -> None:
                for member in changes.update(status):
                    push(member)

            return self._connection.subscribe(SwarmStatus, 'swarm_status', receive, group, depth=1)

        return self._connection.open_stream(begin)

    def transfer_leadership(
        self, target: str = '', *, timeout: float = 2.0
    ) -> PollingFuture[Leadership]:
        """
        Transfer leadership to another robot, for example before shutting this one down.

        :param target: a voter; empty selects the fittest one.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :returns: the `Leadership`.
        """
        # Every client imports this module, so the runtime's values are imported on first use.
        from swarm_consensus.core.members.messages import TransferRequest

        return self._connection.ask(
            TransferLeadership,
            'transfer_leadership',
            lambda: TransferLeadership.Request(target=target),
            value=lambda timeout_ns: TransferRequest(0, target, timeout_ns),
            measure=lambda request: _measure_robots(request.target),
            convert=partial(from_message, Leadership),
            otherwise=lambda why: Leadership(Status.UNKNOWN, why, ''),
            timeout=timeout,
            # Without a target, a duplicate would transfer leadership again.
            retry=Resend.SAME_ROBOT if target else Resend.NEVER,
        )

    def change_membership(
        self, voters: Sequence[str], learners: Sequence[str] = (), *, timeout: float = 10.0
    ) -> PollingFuture[Members]:
        """
        Set the voters and learners; a robot in neither list is removed.

        :param voters: robots that vote; each must already be a voter or a learner.
        :param timeout: seconds until the status becomes NO_QUORUM or UNKNOWN.
        :returns: the `Members`.
        """
        from swarm_consensus.core.members.messages import VoterChangeRequest

        voters = tuple(voters)
        learners = tuple(learners)
        return self._connection.ask(
            ChangeMembership,
            'change_membership',
            lambda: ChangeMembership.Request(voters=list(voters), learners=list(learners)),
            value=lambda timeout_ns: VoterChangeRequest(0, voters, learners, timeout_ns),
            measure=lambda request: _measure_robots(*request.voters, *request.learners),
            convert=partial(from_message, Members),
            otherwise=lambda why: Members(Status.UNKNOWN, why, (), ()),
            timeout=timeout,
            # A robot that gets the request late would undo a later change.
            retry=Resend.SAME_ROBOT,
        )


class AsyncioAdministrationMethods(Twin):
    """`AdministrationMethods` for asyncio programs."""

    transfer_leadership = awaited(AdministrationMethods.transfer_leadership)
    change_membership = awaited(AdministrationMethods.change_membership)
    member_changes = iterated(AdministrationMethods.member_changes)


def _measure_robots(*names: str) -> list[Measure]:
    return [measure_text('the name of a robot', name, NAME_CHARACTERS_MAX) for name in names]
