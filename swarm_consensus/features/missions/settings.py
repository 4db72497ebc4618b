"""The parameters of consensus_node for missions, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

MISSION_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'missions',
        [],
        'Missions that this robot can run: `package.module:function`, or '
        '`<name>=package.module:function`.',
        element=str,
    ),
    Parameter(
        'activities',
        [],
        'Activities that this robot can do for missions, written like `missions`, or '
        '`<name>=action:<ROS action>:<package>/action/<Type>`. Add `{<field>: $token}` to put the '
        'token of the activity into a field of the goal.',
        element=str,
    ),
    Parameter(
        'harmless_activities',
        [],
        'Names of activities that move nothing, and go on during a stop of all robots.',
        element=str,
    ),
    Parameter(
        'mission_lease',
        5.0,
        'If a robot is silent for so long, another one takes over its missions.',
        's',
        minimum=0.5,
        maximum=3600.0,
    ),
    Parameter(
        'mission_activities_max',
        16,
        'How many activities run on this robot at once.',
        minimum=1,
        maximum=1000,
    ),
)
