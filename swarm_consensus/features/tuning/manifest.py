"""Manifest of the tuning of policies and models."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.graph.access import LOCAL, READ_STATUS, Right, Use, offer
from swarm_consensus.core.base.graph.name import OUT, service, topic
from swarm_consensus.core.manifest import (
    ClientAttribute,
    LogCommandKind,
    Manifest,
    NodeSettings,
    Part,
    RecordKind,
    RuntimePart,
    Verb,
)

FORMAT = 30
COMMAND = 25
RECORD_KEY = 'tuning'

_TUNE = Right('tune_policies', Use.CHANGE, 'Change the policies of subjects, or undo that.')


def _is_needed(core: Any) -> bool:
    return bool(core.state.of(core.state.types[COMMAND]).revision)


MANIFEST = Manifest(
    name='tuning',
    requires=('agreed', 'rollout'),
    findings='finding_kinds',
    consensus_settings=NodeSettings('settings:TuningSettings'),
    runtime=(
        RuntimePart('runtime:TuningFeature', requests=('messages:TuningInput',), needed=_is_needed),
    ),
    commands=(LogCommandKind(COMMAND, 'protocol:TuningTable', format=FORMAT),),
    records=(RecordKind(RECORD_KEY, 1, 'protocol:AppliedTunings'),),
    part=Part('node:TuningServices'),
    schema='checks:SCHEMA',
    client=ClientAttribute(
        'policies',
        'client:PolicyMethods',
        'client:AsyncioPolicyMethods',
        title='Policies',
        exports=('client:TuningOutcome', 'listing:ModelCalibration,PolicyListing,SubjectPolicy'),
    ),
    verbs=(Verb('tune', 'cli'),),
    names=(
        topic(
            'model_calibration',
            'std_msgs/msg/String',
            'The keys of the models that `swarm tune` has set.',
            OUT,
            overridable=False,
            stations=LOCAL,
        ),
        service(
            'tune_policies',
            'KeyValue',
            'Change the policies of all robots (`swarm tune`).',
            stations=offer(_TUNE),
        ),
        service(
            'list_policies',
            'Range',
            'List the policies in force on this robot.',
            stations=offer(READ_STATUS),
        ),
    ),
)
