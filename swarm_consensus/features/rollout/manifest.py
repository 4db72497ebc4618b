"""Manifest of the rollout of model files."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.graph.access import LOCAL, READ_STATUS, Right, Use, offer
from swarm_consensus.core.base.graph.name import IN, OUT, service, topic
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
from swarm_consensus.core.radio.wire.frame import TrafficClass

# The first format that has pushed files.
FORMAT = 28
COMMAND = 24
# Holds the pushed files, in the robot's directory.
DIRECTORY = 'rollout'

_PUSH = Right('push_models', Use.CHANGE, 'Replace the file of a model, or roll it back.', 'model')


def _is_needed(core: Any) -> bool:
    """Return whether the replicated state uses this feature."""
    return bool(core.state.of(core.state.types[COMMAND]).reports)


MANIFEST = Manifest(
    name='rollout',
    requires=('models',),
    findings='finding_kinds',
    consensus_settings=NodeSettings('settings:RolloutSettings'),
    runtime=(
        RuntimePart(
            'runtime:RolloutFeature',
            requests=('messages:RolloutInput',),
            receives=True,
            needed=_is_needed,
            arguments=('file_chunks',),
        ),
    ),
    messages=(
        MessageKind(
            108, 'protocol.messages:FileChunks', TrafficClass.BULK, named_only=True, log_guests=True
        ),
    ),
    commands=(LogCommandKind(COMMAND, 'protocol.table:RolloutTable', format=FORMAT),),
    part=Part('node.interface:RolloutInterface'),
    schema='checks:SCHEMA',
    client=ClientAttribute(
        'rollout',
        'client:RolloutMethods',
        'client:AsyncioRolloutMethods',
        title='Rollout',
        exports=(
            'client:PushProgress,RolloutOutcome',
            'messages:ModelChoice,ModelListing',
            'protocol.values:ModelRunner',
        ),
    ),
    verbs=(Verb('models', 'cli'),),
    names=(
        topic(
            'model_assignments',
            'std_msgs/msg/String',
            'The model files that the inference nodes must run or try.',
            OUT,
            overridable=False,
            stations=LOCAL,
        ),
        topic(
            'model_status',
            'std_msgs/msg/String',
            'The file that an inference node runs, and its last trial.',
            IN,
            overridable=False,
            stations=LOCAL,
        ),
        service(
            'change_model',
            'ChangeModel',
            'Roll out a model file, or take it back.',
            stations=offer(_PUSH),
        ),
        service(
            'list_models',
            'ListModels',
            'List the model files that the robots run or try.',
            stations=offer(READ_STATUS),
        ),
    ),
)
