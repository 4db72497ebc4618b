"""Manifest of the tally."""

from swarm_consensus.core.base.graph.access import Right, Use, offer
from swarm_consensus.core.base.graph.name import service
from swarm_consensus.core.manifest import (
    ClientAttribute,
    LogCommandKind,
    Manifest,
    MessageKind,
    NodeSettings,
    Part,
    RuntimePart,
    Verb,
)

MANIFEST = Manifest(
    name='tally',
    consensus_settings=NodeSettings('settings:TallySettings'),
    # Take numbers that docs/wire.md does not list, and never change them.
    messages=(MessageKind(200, 'protocol:TallyAnnouncement'),),
    commands=(LogCommandKind(200, 'protocol:TallyState'),),
    runtime=(
        RuntimePart('runtime:TallyFeature', requests=('messages:TallyRequest',), receives=True),
    ),
    part=Part('node:TallyServices'),
    names=(
        service(
            'add_to_tally',
            'SharedChange',
            'Add to the tally.',
            stations=offer(Right('add_to_tally', Use.CHANGE, 'Add to the tally.')),
        ),
    ),
    client=ClientAttribute(
        'tally',
        'client:TallyMethods',
        'client:AsyncioTallyMethods',
        title='Tally',
        exports=('client:TallyChange',),
    ),
    verbs=(Verb('tally', 'cli.add'), Verb('tally-lines', 'cli.lines')),
    findings='finding_kinds',
)
