"""Manifest of the model exchange."""

from functools import partial

from swarm_consensus.core.base.graph.access import LOCAL, NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import IN, OUT, service, topic
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    Manifest,
    MessageKind,
    NodeSettings,
    Part,
    RuntimePart,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass

_message = partial(MessageKind, traffic_class=TrafficClass.BULK, named_only=True, log_guests=True)

_READ = Right('read_models', Use.PRIVATE, 'Read the parameters of shared models.', 'model')
_CHANGE = Right('change_models', Use.CHANGE, 'Contribute to shared models and merge them.', 'model')

MANIFEST = Manifest(
    name='models',
    consensus_settings=NodeSettings('settings:ModelSettings', rank=2, before='tick'),
    client=ClientAttribute(
        '',
        'client:ModelMethods',
        'client:AsyncioModelMethods',
        title='Shared models',
        exports=('client:Contribution,Merged,ModelParameters',),
    ),
    runtime=(
        RuntimePart(
            'runtime.feature:ModelFeature',
            order=80,
            requests=('messages:ModelInput',),
            receives=True,
            needed=lambda core: bool(core.arguments.get('models')),
            on_demand=False,
            arguments=('models', 'chunks'),
        ),
    ),
    messages=(
        _message(104, 'protocol.messages:ChunksWanted'),
        _message(105, 'protocol.messages:Chunk'),
        _message(106, 'protocol.messages:ChunksNotHeld'),
        _message(107, 'protocol.messages:ContributionNotification'),
    ),
    part=Part(
        'node.services:model_services',
        enabled_by=('models', 'model_trials'),
        validator='node.validation:validate',
    ),
    schema='checks:SCHEMA',
    reserved=(ReservedName(NameSpace.SUBJECT, 'model/<model>', _CHANGE),),
    names=(
        topic(
            'model_version',
            'ModelVersion',
            'Parameters of shared models that the swarm has decided.',
            OUT,
            rank=24,
            stations=offer(_READ, depth=10, latched=True),
        ),
        topic(
            'model_candidate',
            'ModelVersion',
            'Parameters of shared models to try.',
            OUT,
            rank=25,
            stations=LOCAL,
        ),
        topic('model_trial', 'ModelTrial', 'Results of these trials.', IN, rank=26, stations=LOCAL),
        service(
            'contribute_model',
            'ContributeModel',
            "Submit this robot's trained parameters for a shared model.",
            rank=24,
            stations=offer(_CHANGE),
        ),
        service(
            'read_model',
            'ReadModel',
            'Read the current parameters of a shared model.',
            rank=25,
            stations=offer(_READ),
        ),
        service(
            'merge_model',
            'MergeModel',
            'Merge contributions, try the result and decide on it.',
            rank=26,
            stations=offer(_CHANGE),
        ),
    ),
)
