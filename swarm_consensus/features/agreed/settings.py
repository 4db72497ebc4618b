"""The parameters of consensus_node for the level `agreed`, each declared once."""

from __future__ import annotations

from swarm_consensus.core.decisions.tolerance import ASSUMPTIONS
from swarm_consensus.core.settings.parameter import Parameter

AGREED_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'agreed_faults',
        'auto',
        'What faulty robots may do at level `agreed`: anything (`byzantine`, needs n >= 3f + 1 '
        'robots for f faulty ones) or only stop (`crash`, n >= 2f + 1). `auto`: `byzantine` with '
        'keys, `crash` without. Must be equal at all robots, like all `agreed_...`.',
        choices=ASSUMPTIONS,
    ),
    Parameter(
        'agreed_faults_max',
        -1,
        'How many robots may be faulty at level `agreed`. -1: as many as possible.',
        'robots',
        minimum=-1,
        maximum=127,
    ),
    Parameter(
        'agreed_resend',
        0.1,
        'At level `agreed`, a robot repeats itself after so much time without progress, and then '
        'each time after twice as long.',
        's',
        minimum=0.005,
        maximum=60.0,
    ),
    Parameter(
        'agreed_window',
        4,
        'How many epochs of one subject may run at once at level `agreed`.',
        'epochs',
        minimum=1,
        maximum=64,
    ),
    Parameter(
        'agreed_instances_max',
        256,
        'How many epochs may run at once at level `agreed`, over all subjects.',
        minimum=1,
        maximum=10_000,
    ),
    Parameter(
        'agreed_on_equivocation',
        'report',
        'What happens to a robot that is proved to have signed contradicting statements: `report` '
        'publishes the proof, `exclude` also removes the robot from the swarm.',
        choices=('report', 'exclude'),
    ),
)
