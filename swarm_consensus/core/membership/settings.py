"""The membership and liveness parameters of consensus_node, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

MEMBERSHIP_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'presence_period',
        0.5,
        'Time between two signs of life to all robots.',
        's',
        minimum=0.05,
        maximum=60.0,
    ),
    Parameter(
        'peer_timeout',
        2.0,
        'A robot that was silent for so long, and that others do not reach either, no longer '
        'counts as alive.',
        's',
        minimum=0.1,
        maximum=600.0,
    ),
    Parameter(
        'membership',
        'closed',
        '`open`: robots that swarm.yaml does not name may join as guests; if the swarm has keys, '
        'only with a key. They take part at level `fused`, and can be let into the log while all '
        'robots run. Must be equal at all robots.',
        choices=('closed', 'open'),
        alike=True,
    ),
    Parameter(
        'members_max',
        256,
        'How many robots are remembered, including guests and robots that are gone. More are '
        'refused.',
        'robots',
        minimum=1,
        maximum=1_000,
    ),
    Parameter(
        'member_keep',
        600.0,
        'How long a guest that is dead or has left is remembered.',
        's',
        minimum=10.0,
        maximum=86_400.0,
    ),
    Parameter(
        'probe_period',
        0.5,
        'Time between two probes. A robot that was silent for half of `peer_timeout` is asked '
        'whether it is alive.',
        's',
        minimum=0.05,
        maximum=60.0,
    ),
    Parameter(
        'probe_timeout',
        0.15,
        'If a probe is not answered for so long, other robots are asked to probe. Less than half '
        'of `probe_period`.',
        's',
        minimum=0.01,
        maximum=29.0,
    ),
    Parameter(
        'suspicion_multiplier',
        4,
        'A suspect robot has at least so many probe periods to answer before it is taken for '
        'dead. With more than 10 robots the time grows with the logarithm of their number.',
        'periods',
        minimum=1,
        maximum=100,
    ),
    Parameter(
        'suspicion_stretch',
        6,
        'The time is so many times longer while only one robot fails to reach the suspect.',
        minimum=1,
        maximum=100,
    ),
    Parameter(
        'sync_period',
        30.0,
        'Time between two complete comparisons of the member list with another robot.',
        's',
        minimum=0.5,
        maximum=3_600.0,
    ),
    Parameter(
        'name_probe',
        1.0,
        'How long a robot that starts listens for another robot with its name, and for what '
        'others know of its last boot. At least four times the largest delay of the radio. 0: not '
        'at all.',
        's',
        minimum=0.0,
        maximum=60.0,
    ),
)
