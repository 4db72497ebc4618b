"""Manifest of acknowledgements."""

from swarm_consensus.core.base.graph.access import NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import service
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import ClientAttribute, Manifest, Part, RuntimePart, Verb

_ACKNOWLEDGE = Right('acknowledge_finding', Use.CHANGE, 'Acknowledge a finding.')

MANIFEST = Manifest(
    name='findings',
    requires=('keyvalue',),
    runtime=(RuntimePart('runtime:Acknowledgements', requests=('messages:AcknowledgeRequest',)),),
    part=Part('node:FindingServices'),
    client=ClientAttribute(
        '',
        'client:FindingMethods',
        'client:AsyncioFindingMethods',
        title='Findings',
        exports=('client:FindingOutcome',),
    ),
    verbs=(Verb('acknowledge', 'cli'),),
    reserved=(ReservedName(NameSpace.KEY, 'swarm_consensus/acknowledged/...', None),),
    names=(
        service(
            'acknowledge_finding',
            'AcknowledgeFinding',
            'Acknowledge a finding about past events.',
            stations=offer(_ACKNOWLEDGE),
        ),
    ),
)
