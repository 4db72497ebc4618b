"""Manifest of the level `agreed`."""

from functools import partial

from swarm_consensus.core.manifest import (
    Diagnostic,
    Manifest,
    MessageKind,
    NodeSettings,
    RecordKind,
    RuntimePart,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

# Frames of the class AGREEMENT are small enough for a proof to hold two; catching up is not urgent.
_vote = partial(MessageKind, traffic_class=TrafficClass.AGREEMENT, named_only=True)
_bulk = partial(MessageKind, traffic_class=TrafficClass.BULK, named_only=True)


MANIFEST = Manifest(
    name='agreed',
    findings='finding_kinds',
    consensus_settings=NodeSettings('settings:AgreedSettings', rank=3, before='frame_bytes_max'),
    runtime=(
        RuntimePart(
            'runtime.feature:AgreedFeature',
            order=60,
            receives=True,
            needed=lambda core: any(each.level.name == 'AGREED' for each in core.config.policies),
            on_demand=False,
            status=lambda config: {
                'agreed_quorum_size': (
                    len(config.robots) + config.guest - config.features['agreed'].faults
                ),
                'agreed_open': 0,
                'accused': (),
            },
        ),
    ),
    messages=(
        _vote(64, 'protocol.messages:Piece', coalescing=('subject', 'epoch', 'proposer', 'index')),
        _vote(65, 'protocol.messages:PiecesWanted', coalescing=('subject', 'epoch', 'proposer')),
        _vote(66, 'protocol.messages:Statement', coalescing='protocol.messages:statement_scope'),
        _bulk(67, 'protocol.messages:OutcomeWanted', coalescing=('subject',)),
        _bulk(68, 'protocol.messages:OutcomeNotification', coalescing=('subject',)),
        _bulk(69, 'protocol.messages:EpochsWanted', coalescing=('after',)),
        _bulk(70, 'protocol.messages:EpochsPage', coalescing=('after',)),
        _bulk(71, 'runtime.retention:InstancesUsed'),
        _bulk(79, 'runtime.accusations:Accusation', coalescing=('first.sender',)),
    ),
    records=(
        RecordKind('said/', 1, 'protocol.effects:SaidKept'),
        RecordKind('input/', 2, 'protocol.effects:InputKept'),
        RecordKind('subject/', 3, 'protocol.effects:SubjectKept'),
        RecordKind('ages/', 4, 'runtime.retention:AgesKept'),
        RecordKind('accused/', 79, 'runtime.accusations:Accusation'),
    ),
    diagnostics=(
        Diagnostic('agreed quorum', 'agreed_quorum_size'),
        Diagnostic('agreed epochs under way', 'agreed_open'),
        Diagnostic('robots that lied', 'accused'),
    ),
    schema='checks:SCHEMA',
)
