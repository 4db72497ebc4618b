"""Manifest of roles and key management."""

from swarm_consensus.core.base.graph.access import READ_STATUS, NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import ChannelValues, service
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Diagnostic,
    Manifest,
    MessageKind,
    Part,
    RecordKind,
    RuntimePart,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

KEY_NEWS = 82
RECORD_PREFIX = 'keys/'

MANIFEST = Manifest(
    name='access',
    requires=('keyvalue',),
    runtime=(
        RuntimePart(
            'runtime:AccessFeature',
            order=15,
            requests=(
                'messages:KeyChangeRequest',
                'messages:KeyReportRequest',
                'messages:KeyAttestationRequest',
            ),
            receives=True,
            # Revocations must hold before the first frame is read.
            needed=lambda core: core.credentials.keyring is not None,
            on_demand=False,
        ),
    ),
    messages=(MessageKind(KEY_NEWS, 'history.messages:KeyNews', TrafficClass.ELECTION),),
    records=(RecordKind(RECORD_PREFIX, 1, 'history.messages:KeyringChange'),),
    part=Part('node:KeyServices', enabled_by=('keys_folder',)),
    diagnostics=(Diagnostic('keys', 'key_problems', separator='; '),),
    client=ClientAttribute('keys', 'client:KeyMethods', 'client:AsyncioKeyMethods', title='Keys'),
    schema='checks:SCHEMA',
    reserved=(ReservedName(NameSpace.KEY, 'swarm_consensus/keys/...', None),),
    names=(
        service(
            'change_keys',
            'KeyValue',
            'Commit a signed change of keys (`swarm keys`). Only with keys.',
            stations=offer(Right('manage_keys', Use.CHANGE, 'Admit and revoke keys.')),
            channel=ChannelValues('KeyChangeRequest', 'KeyChangeResponse'),
        ),
        service(
            'list_keys',
            'Range',
            'Read the public keys and their changes. Only with keys.',
            stations=offer(READ_STATUS),
            channel=ChannelValues('KeyReportRequest', 'KeyReportResponse', idempotent=True),
        ),
    ),
)
