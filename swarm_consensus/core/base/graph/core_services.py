"""The services of the core. Nodes and clients read them without loading every manifest."""

from __future__ import annotations

from swarm_consensus.core.base.graph.access import NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import ChannelValues, Name, service

READ_DECISIONS = Right('read_decisions', Use.PUBLIC, 'See beliefs and decisions.', 'subject')
_PROPOSE = Right('propose', Use.CHANGE, 'Propose a value.', 'subject', changes=NameSpace.SUBJECT)

CORE_SERVICES: tuple[Name, ...] = (
    service(
        'propose',
        'Propose',
        'Propose a value.',
        rank=1,
        stations=offer(_PROPOSE),
        channel=ChannelValues(
            'ProposeRequest', 'StampedProposal', 'decide.beliefs.messages', idempotent=True
        ),
    ),
    service(
        'read',
        'Read',
        'Read a subject or the log.',
        rank=2,
        stations=offer(READ_DECISIONS),
        channel=ChannelValues(
            'DecisionReadRequest', 'StampedReading', 'decide.beliefs.messages', idempotent=True
        ),
    ),
    service(
        'transfer_leadership',
        'TransferLeadership',
        'Make another robot the leader.',
        rank=3,
        stations=offer(Right('transfer_leadership', Use.CHANGE, 'Choose the leader.')),
        channel=ChannelValues('TransferRequest', 'TransferResponse', 'members.messages'),
    ),
    service(
        'change_membership',
        'ChangeMembership',
        'Choose which robots vote and which only hold the log.',
        rank=4,
        stations=offer(Right('change_members', Use.CHANGE, 'Add and remove voters and learners.')),
        channel=ChannelValues('VoterChangeRequest', 'VoterChangeResponse', 'members.messages'),
    ),
)
