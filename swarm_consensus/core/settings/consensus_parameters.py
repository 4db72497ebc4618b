"""The parameters of consensus_node, each declared once."""

from __future__ import annotations

from swarm_consensus.core.membership.settings import MEMBERSHIP_PARAMETERS
from swarm_consensus.core.settings.parameter import Parameter
from swarm_consensus.features.agreed.settings import AGREED_PARAMETERS
from swarm_consensus.features.missions.settings import MISSION_PARAMETERS
from swarm_consensus.features.models.settings import MODEL_PARAMETERS
from swarm_consensus.features.objects.settings import TRACK_PARAMETERS
from swarm_consensus.features.recall.settings import MEMORY_PARAMETERS
from swarm_consensus.features.shared_state.settings import SHARED_PARAMETERS
from swarm_consensus.features.tasks.settings import TASK_PARAMETERS

CONSENSUS_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('swarm', '', 'Name of the swarm. Frames of other swarms are dropped.', required=True),
    Parameter('robot', '', 'Name of this robot, unique in the swarm.', required=True),
    Parameter(
        'robots',
        [],
        'Names of all robots of the swarm. This one is among them, unless it is a guest.',
        required=True,
    ),
    Parameter(
        'members_commands',
        [],
        'For hints in the log: the command that shows the members, for each robot of `robots`. '
        'Empty: `swarm members --robot <name>`.',
    ),
    Parameter(
        'subjects', [], 'Names of the subjects; `subject.<name>.<key>` has the policy of each.'
    ),
    Parameter(
        'streams',
        [],
        'Names of the streams of the event log; `stream.<name>.<key>` has the settings of each.',
    ),
    Parameter(
        'event_streams',
        True,
        'Keep what happens as the streams `decisions`, `evidence`, `objects`, `tasks`, `missions`, '
        '`mission_steps` and `members`.',
    ),
    Parameter('autostart', True, 'Configure and activate at start, without a lifecycle manager.'),
    Parameter(
        'storage_folder',
        '',
        'Folder in which this robot keeps its log. Empty: the state directory of the user.',
    ),
    Parameter(
        'storage_on_damage',
        'rejoin',
        'If the log is damaged: `rejoin` moves the damaged files aside and starts without the '
        'log, as a robot that does not vote; `refuse` does not start.',
        choices=('rejoin', 'refuse'),
    ),
    Parameter(
        'keys_folder',
        '',
        'Folder with the keys of the swarm and of this robot (`swarm keys`). Empty: the swarm has '
        'no keys, and frames are not signed.',
    ),
    *MODEL_PARAMETERS,
    Parameter(
        'tick',
        0.02,
        'Length of a tick, the unit of all protocol timers.',
        's',
        minimum=0.001,
        maximum=1.0,
    ),
    Parameter(
        'heartbeat_ticks',
        5,
        'Time between two heartbeats of the leader.',
        'ticks',
        minimum=1,
        maximum=1000,
    ),
    Parameter(
        'election_ticks',
        30,
        'Time without a leader before an election. Each robot waits 1 to 2 times as long.',
        'ticks',
        minimum=2,
        maximum=10_000,
    ),
    Parameter(
        'priority',
        0,
        'The robot with the highest priority in reach becomes the leader. Raise it for mains '
        'power or a good radio.',
        minimum=0,
        maximum=1000,
    ),
    Parameter(
        'rejoin',
        False,
        'Set it if this robot took part before and its folder is empty now, as with a new disk. '
        'It then votes only after the swarm has let it in again. No effect if there is a log.',
    ),
    Parameter(
        'format_max',
        0,
        'Newest format of messages and stored data that the swarm may use. 0: the newest that all '
        'robots know. 1: robots can go back to release 0.1 after an update.',
        minimum=0,
        maximum=1_000_000,
    ),
    Parameter(
        'voters_max',
        5,
        'How many robots vote at most, at first the first of `robots`. The others hold the log '
        'and replace voters that are gone. 0: all vote, and nobody is replaced. Must be equal at '
        'all robots.',
        minimum=0,
        maximum=99,
    ),
    Parameter(
        'replace_after',
        30.0,
        'A voter that is silent for so long is replaced by a robot that has the log.',
        's',
        minimum=1.0,
        maximum=86_400.0,
    ),
    Parameter(
        'clock_drift',
        -1,
        "How much faster one robot's clock may run than another's. If you know a bound, the "
        'leader answers reads without asking the others. -1: unknown. Must be equal at all '
        'robots.',
        '%',
        minimum=-1,
        maximum=50,
    ),
    Parameter(
        'snapshot_entries',
        10_000,
        'A snapshot replaces the log after so many applied entries.',
        'entries',
        minimum=10,
        maximum=10_000_000,
    ),
    Parameter(
        'snapshot_log_bytes',
        16_777_216,
        'A snapshot also replaces the log after so much data in applied entries.',
        'bytes',
        minimum=10_000,
        maximum=1_073_741_824,
    ),
    Parameter(
        'trailing_entries',
        1_000,
        'Entries before a snapshot that stay in memory for robots that are a little behind.',
        'entries',
        minimum=0,
        maximum=1_000_000,
    ),
    *MEMBERSHIP_PARAMETERS,
    Parameter(
        'proposal_timeout',
        1.0,
        'A decision from beliefs that could not be committed for so long becomes NO_QUORUM.',
        's',
        minimum=0.05,
        maximum=60.0,
    ),
    Parameter(
        'propose_patience',
        0.1,
        'How long the other robots wait for the leader to propose a decision before they do.',
        's',
        minimum=0.0,
        maximum=10.0,
    ),
    Parameter(
        'belief_resend',
        0.2,
        'While subjects are open, neighbours compare their evidence so often and send what is '
        'missing. It is also the length of a round of `averaging` and `robust`.',
        's',
        minimum=0.02,
        maximum=60.0,
        tunable=True,
    ),
    Parameter(
        'weight',
        1.0,
        'Weight of the evidence of this robot. At level `agreed` the value in swarm.yaml counts, '
        'whatever is set later.',
        minimum=0.001,
        maximum=1000.0,
        tunable=True,
    ),
    Parameter(
        'weights',
        [],
        'Weights of all robots for the level `agreed`, in the order of `robots`. Empty: all 1.',
        minimum=0.001,
        maximum=1000.0,
        element=float,
    ),
    *AGREED_PARAMETERS,
    Parameter(
        'frame_bytes_max',
        60_000,
        'Largest batch of messages in a frame. Larger ones from other robots are dropped.',
        'bytes',
        minimum=1_000,
        maximum=1_000_000,
    ),
    Parameter(
        'value_bytes_max',
        32_768,
        'Largest value of a proposal, of the key-value store and of the shared state.',
        'bytes',
        minimum=1,
        maximum=500_000,
    ),
    Parameter(
        'bytes_per_second',
        0,
        'Byte budget: the most that this robot sends, as docs/traffic.md counts it. Urgent '
        'messages go first, the rest thins out. 0: no budget.',
        'bytes/s',
        minimum=0,
        maximum=1_000_000_000,
    ),
    Parameter(
        'burst_bytes',
        0,
        'How much of the byte budget may leave at once after a pause. 0: a second of the budget, '
        'or a little more than the largest frame.',
        'bytes',
        minimum=0,
        maximum=1_000_000_000,
    ),
    Parameter(
        'radio_bytes_per_second',
        0,
        'Like `bytes_per_second`, but every copy of a frame counts, as do acknowledgements and '
        'resent pieces. 0: no budget.',
        'bytes/s',
        minimum=0,
        maximum=1_000_000_000,
    ),
    Parameter(
        'compress_min_bytes',
        500,
        'Batches of at least this size are compressed (zstd) if that helps. 0: none. Every robot '
        'reads compressed batches.',
        'bytes',
        minimum=0,
        maximum=1_000_000,
    ),
    Parameter(
        'linger',
        0.002,
        'Frames with evidence or bulk data wait so long for more to send, except the first after '
        'a pause. Elections and the log never wait.',
        's',
        minimum=0.0,
        maximum=1.0,
    ),
    Parameter(
        'subjects_open_max',
        1024,
        'How many undecided subjects a robot keeps at once. Evidence on more is refused.',
        minimum=1,
        maximum=1_000_000,
    ),
    Parameter(
        'status_period',
        1.0,
        'Time between two messages on `swarm_status`. Changes are published at once.',
        's',
        minimum=0.1,
        maximum=60.0,
        tunable=True,
    ),
    Parameter(
        'frames_reliability',
        'best_effort',
        'DDS reliability of the frames between robots. The protocols repeat lost messages by '
        'themselves.',
        choices=('best_effort', 'reliable'),
    ),
    Parameter(
        'frames_depth',
        200,
        'DDS history depth of the frames between robots.',
        'frames',
        minimum=1,
        maximum=10_000,
    ),
    Parameter(
        'radio',
        '',
        'For simulations: the topic that says which frames arrive where, `/radio_links` of '
        'sim_node. Other frames are dropped. Empty: no simulated radio.',
    ),
    Parameter(
        'decision_depth',
        100,
        'How many past decisions a late subscriber of `decision` gets.',
        'messages',
        minimum=1,
        maximum=10_000,
    ),
    Parameter(
        'key_events_depth',
        1000,
        'How many past changes a late subscriber of `key_events` gets, and how far a slow one may '
        'fall behind. 0: no such topic.',
        'messages',
        minimum=0,
        maximum=10_000,
    ),
    Parameter(
        'stop_button_timeout',
        0.0,
        'All robots stop when `stop_button` of this robot is silent for longer. 0: it may be '
        'silent.',
        's',
        minimum=0.0,
        maximum=60.0,
    ),
    *SHARED_PARAMETERS,
    Parameter(
        'record',
        '',
        'Folder for recordings of all inputs of this robot, one file for each boot, for `swarm '
        'replay`. Empty: no recording. Not possible with shared models.',
    ),
    *MEMORY_PARAMETERS,
    *MISSION_PARAMETERS,
    *TASK_PARAMETERS,
    *TRACK_PARAMETERS,
)
