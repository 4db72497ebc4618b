"""The kinds of findings that the core reports."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

LINK_PROBLEM = FindingKind(
    'link-problem',
    FindingGroup.NETWORK,
    meaning='a private or Zenoh link is impaired, or frames cannot be '
    '[marked](wifi.md#priority-on-wi-fi)',
    fix='if the link is down, run the doctor on that robot',
)
NAME_CONFLICT = FindingKind(
    'name-conflict',
    FindingGroup.NETWORK,
    meaning='another swarm uses the same ROS names',
    fix='[use a separate domain](network.md#two-swarms-on-one-network)',
)
SWARM_OPEN = FindingKind(
    'swarm-open',
    FindingGroup.NETWORK,
    meaning='swarm.yaml says `open: true`, so every host can read and command the robots',
    fix='[close the swarm](keys.md)',
)
NODE_OPEN = FindingKind(
    'node-open',
    FindingGroup.NETWORK,
    meaning='in a local or closed swarm, other hosts can reach a ROS process on a robot or on this '
    'machine, and control the robot through it',
    fix='restart it after [`source env.sh`](commands.md#envsh)',
)
PATCH_SKIPPED = FindingKind(
    'patch-skipped',
    FindingGroup.NETWORK,
    meaning='a needed [patch](patches.md) does not fit this Fast DDS',
    fix='for `machine-id`, [give each host its own id](network.md#cloned-sd-cards)',
)
SENDER_LIMITED = FindingKind(
    'sender-limited',
    FindingGroup.NETWORK,
    meaning='a sender exceeds [its limit](limits.md#limits-per-sender)',
    fix='inspect the sender',
)

NO_QUORUM = FindingKind(
    'no-quorum',
    FindingGroup.SWARM,
    meaning='a robot hears no leader',
    fix='start or reconnect [the voters that it names](operations.md#switch-off-and-on); '
    'restore a [missing link](committed.md#when-one-link-is-missing); otherwise check '
    '`election_ticks`',
)
NO_SPARE_VOTER = FindingKind(
    'no-spare-voter',
    FindingGroup.SWARM,
    meaning='losing one more voter ends the quorum; not reported in swarms of one or two robots',
    fix='bring voters back, or [replace them](committed.md#who-votes)',
)
SLOW_LEADER = FindingKind(
    'slow-leader',
    FindingGroup.SWARM,
    meaning='another voter reaches a majority much faster than the leader, which [keeps the '
    'lead](committed.md#who-leads)',
    fix='improve its radio, or move the lead with `swarm transfer`',
)
RADIO_CONGESTED = FindingKind(
    'radio-congested',
    FindingGroup.SWARM,
    meaning='links lose or queue packets, and [fast repair](traffic.md#lost-packets) has been '
    'suspended for 20 s',
    fix='on one robot, check its signal, power saving and CPU load; on many, lower the rate of '
    'beliefs and other traffic',
)
EVIDENCE_PACED = FindingKind(
    'evidence-paced',
    FindingGroup.SWARM,
    meaning="beliefs exceed the robot's [share of the radio](traffic.md#pace), so decisions come "
    'later and less often',
    fix='lower `rate_max`, raise `evidence_age_max`, use fewer subjects or a faster radio',
)
NO_PROGRESS = FindingKind(
    'no-progress',
    FindingGroup.SWARM,
    meaning='a robot is alive, but lags or does not answer',
    fix='check its links, disk and budgets',
)
LOG_LOST = FindingKind(
    'log-lost',
    FindingGroup.SWARM,
    meaning='a robot [lost its log](storage.md#damaged-files)',
    fix='keep the robot connected to a quorum, or '
    '[recover](backup.md#recover-from-a-lost-majority)',
)
FENCED = FindingKind(
    'fenced',
    FindingGroup.SWARM,
    meaning='the swarm was [recovered](backup.md#when-an-old-voter-returns) without this robot',
    fix='run the named `swarm recover --join`',
)
OTHER_GENERATION = FindingKind(
    'other-generation',
    FindingGroup.SWARM,
    meaning='a robot from before a recovery or restore runs, and is ignored',
    fix='stop and update that robot, and [let it join](backup.md#when-an-old-voter-returns)',
)
RECOVERY_UNCONFIRMED = FindingKind(
    'recovery-unconfirmed',
    FindingGroup.SWARM,
    meaning='[too few robots](backup.md#generations) report a recovery',
    fix='if the recovery happened, let the robot join',
)
LOGS_DIFFER = FindingKind(
    'logs-differ',
    FindingGroup.SWARM,
    meaning='robots hold different logs, and serve no reads or writes',
    fix='[choose the log to keep](storage.md#when-logs-differ)',
)
ROBOT_LIED = FindingKind(
    'robot-lied',
    FindingGroup.SWARM,
    meaning='a robot provably lied',
    fix='inspect it, and revoke its key',
)
BUDGET_EXCEEDED = FindingKind(
    'budget-exceeded',
    FindingGroup.SWARM,
    meaning='the [byte budget](traffic.md#byte-budgets) drops messages',
    fix='raise the budget, or send fewer beliefs and writes',
)
DECISIONS_FILLING = FindingKind(
    'decisions-filling',
    FindingGroup.SWARM,
    meaning='the committed decisions take half of their [limit](limits.md#the-replicated-state)',
    fix='set `keep` for subjects with instances',
)
DECISIONS_FULL = FindingKind(
    'decisions-full',
    FindingGroup.SWARM,
    meaning='new committed subjects are refused',
    fix='set `keep`, or use fewer subjects',
)
STATE_FILLING = FindingKind(
    'state-filling',
    FindingGroup.SWARM,
    meaning='the replicated state takes three quarters of its limit',
    fix='delete keys, schedules or finished missions, or set `keep`',
)
STATE_FULL = FindingKind(
    'state-full',
    FindingGroup.SWARM,
    meaning='additions to the replicated state are refused',
    fix='delete keys, schedules or finished missions, or set `keep`',
)
SNAPSHOT_FAILED = FindingKind(
    'snapshot-failed',
    FindingGroup.SWARM,
    meaning='no snapshot could be taken, so the log grows',
    fix='free disk space, or make the state smaller',
)
TASK_PROBLEM = FindingKind('task-problem', FindingGroup.SWARM, meaning='tasks cannot be assigned')
KEY_PROBLEM = FindingKind(
    'key-problem', FindingGroup.SWARM, meaning='a change of keys may not be in effect'
)

MEMBERS_DIFFER = FindingKind(
    'members-differ',
    FindingGroup.SETTINGS,
    meaning="the list of robots differs between the robots' files, or between a file and the log",
    fix="[follow the finding's advice](committed.md#when-swarmyaml-changes)",
)
SETTINGS_DIFFER = FindingKind(
    'settings-differ',
    FindingGroup.SETTINGS,
    meaning='a [compared](configuration.md#what-is-compared) setting differs',
    fix='copy the file, and restart the robot',
)
MODELS_DIFFER = FindingKind(
    'models-differ',
    FindingGroup.SETTINGS,
    meaning='a [compared](configuration.md#what-is-compared) model differs',
    fix='copy the file, and restart the robot',
)
VERSIONS_DIFFER = FindingKind(
    'versions-differ',
    FindingGroup.SETTINGS,
    meaning='a robot runs another version or commit',
    fix='[upgrade it](upgrading.md)',
)
RELEASE_DIFFERS = FindingKind(
    'release-differs',
    FindingGroup.SETTINGS,
    meaning='a robot or station runs a release with another wire version, and is ignored',
    fix='[stop all, update all, start all](upgrading.md)',
)

DISK_FULL = FindingKind(
    'disk-full',
    FindingGroup.MACHINE,
    meaning='less than 100 MB are free; below 1 MB, the finding is an error',
    fix='free space',
)
NO_ROOM = FindingKind(
    'no-room',
    FindingGroup.MACHINE,
    meaning='in the last ten minutes, a write exceeded [its budget](storage.md#disk-budgets)',
    fix='free space, or delete data of that kind',
)
DISK_SLOW = FindingKind(
    'disk-slow',
    FindingGroup.MACHINE,
    meaning='a typical write takes over 0.1 s, or recent writes have stalled',
    fix="move [the storage](storage.md), or other programs' writes, to another disk",
)
ROBOT_PAUSED = FindingKind(
    'robot-paused',
    FindingGroup.MACHINE,
    meaning="a write to a robot's disk hangs, or its process [stood still]"
    '(middleware.md#a-process-that-stands-still) for 5 s or more in the last minute',
    fix='check its disk, its load, and what suspends it or its container',
)

TOPIC_NO_PUBLISHER = FindingKind(
    'topic-no-publisher',
    FindingGroup.SENSORS,
    meaning='a sensor topic has no publisher',
    fix='start the driver, or correct the topic',
)
TOPIC_TYPE = FindingKind(
    'topic-type',
    FindingGroup.SENSORS,
    meaning='the types of publisher and subscription are incompatible',
    fix='[change the publisher or subscription](doctor.md#a-topic-exists-but-no-messages-arrive)',
)
TOPIC_QOS = FindingKind(
    'topic-qos',
    FindingGroup.SENSORS,
    meaning='the QoS of publisher and subscription are incompatible',
    fix='[change the publisher or subscription](doctor.md#a-topic-exists-but-no-messages-arrive)',
)
TOPIC_SILENT = FindingKind(
    'topic-silent',
    FindingGroup.SENSORS,
    meaning='a publisher exists, but nothing arrives for `input_timeout`',
    fix='check the driver, and the advice on [large messages](sensors.md#large-messages)',
)
TRANSFORM_MISSING = FindingKind(
    'transform-missing',
    FindingGroup.SENSORS,
    meaning='a transform is missing or late',
    fix='publish it, or correct the name',
)
DETECTOR_FAILED = FindingKind(
    'detector-failed', FindingGroup.SENSORS, meaning='a detector has no results'
)
BELIEFS_UNUSED = FindingKind(
    'beliefs-unused',
    FindingGroup.SENSORS,
    meaning="a robot's beliefs [do not count](views.md#robots-that-see-nothing)",
)
BELIEF_PERIOD_TOO_LONG = FindingKind(
    'belief-period-too-long',
    FindingGroup.SENSORS,
    meaning="a robot's belief [expires before its next one](decisions.md#slow-cameras-and-models)",
    fix='raise `evidence_age_max` and `expires_after`',
)
MODEL_TOO_SLOW = FindingKind(
    'model-too-slow',
    FindingGroup.SENSORS,
    meaning="a robot's beliefs arrive after the decisions are final",
    fix='raise `settle`, or set `revise: on_change`',
)
NODE_SILENT = FindingKind(
    'node-silent',
    FindingGroup.SENSORS,
    meaning='an `inference_node` of the file is silent. Views report only nodes that they have '
    'heard at least once',
    fix='see its log',
)
NODE_PROBLEM = FindingKind(
    'node-problem', FindingGroup.SENSORS, meaning='a node reports another problem on `/diagnostics`'
)
