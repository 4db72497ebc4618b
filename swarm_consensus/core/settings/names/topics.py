"""All ROS names that swarm.yaml can change: those of the core, and those of the manifests."""

from __future__ import annotations

from swarm_consensus.core.base.graph.access import (
    LOCAL,
    READ_STATUS,
    NameSpace,
    Right,
    Use,
    newest,
    offer,
)
from swarm_consensus.core.base.graph.core_services import CORE_SERVICES, READ_DECISIONS
from swarm_consensus.core.base.graph.name import BOTH, IN, OUT, InterfaceKind, action, topic
from swarm_consensus.core.manifest import all_manifests

_BELIEVE = Right(
    'publish_beliefs',
    Use.CHANGE,
    'Publish beliefs and measurements as those of a robot.',
    'subject',
    changes=NameSpace.SUBJECT,
)

_CORE = (
    topic(
        'belief',
        'Belief',
        'Beliefs of the model of this robot, from inference_node or agent_node to consensus_node.',
        IN,
        rank=1,
        stations=newest(
            READ_DECISIONS,
            publish=(_BELIEVE,),
            depth=100,
            coalescing_key=lambda belief: belief.subject,
        ),
    ),
    topic(
        'measurement',
        'Measurement',
        'Measurements of this robot for the subjects of numbers, to consensus_node.',
        IN,
        rank=1,
        stations=newest(
            READ_DECISIONS,
            publish=(_BELIEVE,),
            depth=100,
            coalescing_key=lambda measurement: measurement.subject,
        ),
    ),
    topic(
        'zone_view',
        'ZoneView',
        "What this robot's cameras see of each zone, from inference_node to consensus_node.",
        IN,
        rank=1,
        stations=newest(
            READ_DECISIONS, publish=(_BELIEVE,), depth=100, coalescing_key=lambda view: view.subject
        ),
    ),
    topic(
        'decision',
        'Decision',
        'Decisions of the swarm, as this robot learns of them.',
        OUT,
        rank=4,
        stations=offer(READ_DECISIONS, latched=True),
    ),
    topic(
        'answers',
        'PresentAnswers',
        'The present answer on each subject and how long it is valid, repeated for subscribers.',
        OUT,
        rank=4,
        stations=offer(READ_DECISIONS, depth=100),
    ),
    topic(
        'estimate',
        'Estimate',
        'The decisions on subjects of numbers, with their values and margins as floats.',
        OUT,
        rank=4,
        stations=offer(READ_DECISIONS, latched=True),
    ),
    topic(
        'swarm_status',
        'SwarmStatus',
        'State of the swarm, as this robot sees it.',
        OUT,
        rank=5,
        stations=newest(READ_STATUS, latched=True),
    ),
    topic(
        'radio_status',
        'RadioStatus',
        'Traffic of this robot, and the loss, round-trip time and lag of its links.',
        OUT,
        rank=6,
        stations=newest(READ_STATUS, latched=True),
    ),
    topic(
        'inference_status',
        'diagnostic_msgs/msg/DiagnosticStatus',
        'Why a node of this robot publishes no beliefs or measurements.',
        IN,
        rank=7,
        stations=offer(publish=(_BELIEVE.with_scopes(lambda _: ('',)),)),
    ),
    topic(
        'flow',
        'FlowControl',
        'Belief rate limit while the byte budget is exhausted.',
        OUT,
        rank=8,
        stations=newest(READ_STATUS, latched=True),
    ),
    topic(
        'member_events',
        'MemberEvent',
        'Robots that join, leave, die and return.',
        OUT,
        rank=11,
        stations=offer(READ_STATUS, depth=100, latched=True),
    ),
    topic(
        'misbehaviour',
        'Misbehaviour',
        'Robots that are proved to have lied, with the proof.',
        OUT,
        rank=12,
        stations=offer(READ_STATUS, latched=True),
    ),
    topic(
        'local_channel',
        'std_msgs/msg/String',
        'Address and secrets of the socket for clients on the same host.',
        OUT,
        overridable=False,
        rank=33,
        stations=LOCAL,
    ),
    topic(
        'frames_control',
        'Frame',
        'Frames between robots: election, membership, log and agreement.',
        BOTH,
        name='/swarm/frames/control',
        shared=True,
        rank=34,
        stations=LOCAL,
    ),
    topic(
        'frames_belief',
        'Frame',
        'Frames between robots: evidence.',
        BOTH,
        name='/swarm/frames/belief',
        shared=True,
        rank=35,
        stations=LOCAL,
    ),
    topic(
        'frames_bulk',
        'Frame',
        'Frames between robots: snapshots and models.',
        BOTH,
        name='/swarm/frames/bulk',
        shared=True,
        rank=36,
        stations=LOCAL,
    ),
    topic(
        'diagnostics',
        'diagnostic_msgs/msg/DiagnosticArray',
        'State and problems of the nodes.',
        OUT,
        name='/diagnostics',
        overridable=False,
        rank=37,
        stations=newest(
            READ_STATUS,
            depth=100,
            coalescing_key=lambda array: ' '.join(status.name for status in array.status),
        ),
    ),
    topic(
        'radio_links',
        'RadioLinks',
        'In a simulation: which frames arrive where.',
        IN,
        name='/radio_links',
        overridable=False,
        shared=True,
        rank=40,
        stations=LOCAL,
    ),
    *CORE_SERVICES,
    action(
        'decide',
        'Decide',
        'Wait for the decision on a subject.',
        rank=1,
        stations=offer(READ_DECISIONS),
    ),
)

NAMES = tuple(
    sorted(
        (*_CORE, *(name for manifest in all_manifests() for name in manifest.names)),
        key=lambda name: (list(InterfaceKind).index(name.kind), name.rank),
    )
)
