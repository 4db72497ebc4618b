"""Former names of requests and responses, still used by imports and recordings."""

FORMER_NAMES = {
    'ActivityBeat': 'ActivityHeartbeat',
    'BeginAgain': 'RestartRequired',
    'ChangeAnswered': 'VoterChangeResponse',
    'ChangeAsked': 'VoterChangeRequest',
    'DecideAnswered': 'DecideResponse',
    'DecideAsked': 'DecideRequest',
    'FlowTold': 'FlowNotification',
    'HandBackAsked': 'DrainRequest',
    'HandedBack': 'DrainResponse',
    'KeyValueAnswered': 'KeyValueResponse',
    'KeyValueAsked': 'KeyValueRequest',
    'Manifest': 'ContributionManifest',
    'MissionAnswered': 'MissionResponse',
    'MissionAsked': 'MissionRequest',
    'MissionQueried': 'MissionQueryRequest',
    'MissionQueryAnswered': 'MissionQueryResponse',
    'MissionTold': 'MissionNotification',
    'MissionUnwatched': 'MissionWatchCancelled',
    'MissionWatched': 'MissionWatchRequest',
    'MissionsAsked': 'MissionsRequest',
    'MissionsTold': 'MissionsResponse',
    'ModelMergeAnswered': 'ModelMergeResponse',
    'ModelMergeAsked': 'ModelMergeRequest',
    'ProposeAnswered': 'ProposeResponse',
    'ProposeAsked': 'ProposeRequest',
    'RangeAnswered': 'RangeResponse',
    'RangeAsked': 'RangeRequest',
    'ReadAnswered': 'DecisionReadResponse',
    'ReadAsked': 'DecisionReadRequest',
    'SharedAnswered': 'SharedResponse',
    'SharedAsked': 'SharedRequest',
    'SharedEvent': 'SharedKeyChange',
    'SharedReadAnswered': 'SharedReadResponse',
    'SharedReadAsked': 'SharedReadRequest',
    'SharedTold': 'SharedNotification',
    'SharedWatchAsked': 'SharedWatchRequest',
    'SharedWatchTaken': 'SharedWatchAck',
    'TaskAnswered': 'TaskResponse',
    'TaskAsked': 'TaskRequest',
    'TaskGoing': 'TaskRenewal',
    'TasksAnswered': 'TasksResponse',
    'TasksAsked': 'TasksRequest',
    'TransferAnswered': 'TransferResponse',
    'TransferAsked': 'TransferRequest',
    'WatchAsked': 'WatchRequest',
    'WatchTaken': 'WatchAck',
    'WatchTold': 'WatchNotification',
    'WorkTold': 'TaskEnded',
    'WorkerTold': 'WorkerUpdate',
}

# Older recordings prefix a name with its module. These names were ambiguous without it.
FORMER_QUALIFIED_NAMES = {
    # Never had a public import path.
    'AuditRequest': 'TrailRequest',
    'protocols.missions.operations:Begin': 'BeginMission',
    'protocols.missions.operations:Cancel': 'CancelMission',
    'protocols.missions.operations:Forget': 'ForgetMission',
    'protocols.crdt.operations:Operation': 'SharedOperation',
}

# Texts in the status and in responses that were reworded; recordings hold the earlier wording.
FORMER_TEXTS = {
    # Release 0.4 had no such field in `ScoutNotification`.
    ', blocked=None)': ')',
    # Release 0.5 had no such field in `EvidenceNotification`.
    ', tuned_policy=None)': ')',
    # Nor these in `PushedFile` and `PushFile`.
    ', extension=None)': ')',
    ', holds=False)': ')',
    'localization (nav2-parameters.md)': 'localization (nav2.md)',
    'told how it fares, and does no longer': 'no longer publishes on inference_status',
    'none has come since this robot': 'none has come on the topic belief since this robot',
    'is no voter that is heard': 'is not a reachable voter',
    'leadership was wished elsewhere meanwhile': 'a later transfer replaced this request',
    'the leader leads on': 'the leader is unchanged',
    'requests wait at this robot': 'requests are pending on this robot',
    'no feature serves the level': 'no feature implements the level',
    'is not there, and not among': 'is not running, and not among',
    'ask one of the others, or let it into': 'use another robot, or add this one to',
    'swarm.yaml names ': 'swarm.yaml lists ',
    'and the log of the swarm does not: it holds nothing of what was decided, and can decide '
    'nothing, until it is let in': 'but it is not a member of the log: it receives no committed '
    'decisions and cannot commit any until it is added',
    'vote in the log and are not in swarm.yaml:': 'are voters but are not in swarm.yaml, and',
    'Run them once more, all robots with a swarm.yaml that names them, and let them leave': (
        'Start them and all other robots with a swarm.yaml that lists them, then remove them'
    ),
    'to change the log, type': 'to change the members of the log, run',
    'and nobody answers this robot: does the swarm.yaml of all of them name': (
        'but no robot answers this one: does each swarm.yaml list'
    ),
    'the swarm another name where that one': 'rename the swarm if that robot',
    'needs the word of': 'needs confirmation from',
    'that are no numbers': 'with invalid numbers',
    'see what the model gives out': 'check the output of the model',
    'they are no swarm_consensus/msg/Belief': 'they do not match swarm_consensus/msg/Belief',
    'build what publishes them again': 'rebuild their publisher',
    'see in its log why it ended': 'check its log for the cause',
    'the key does not stand as expected': (
        'precondition failed: the version, index or value of the key differs'
    ),
    'a key does not stand as expected': (
        'precondition failed: the version, index or value of a key differs'
    ),
    'it has ended, or never was': 'it has ended or never existed',
    'there is a lease of this id': 'a lease with this id already exists',
    'ttl is out of its bounds': 'ttl is out of range',
    "are the package's own": 'are reserved',
    'there is a mission of this name; forget it first, or take another': (
        'a mission with this name already exists; forget it first'
    ),
    'the epoch that it was in has ended without this robot': (
        'this robot missed the end of its epoch'
    ),
    'no epoch ended in time that confirms it': 'timed out waiting for an epoch to confirm the read',
    'there is neither a choice nor a value in it': 'the proposal has neither a choice nor a value',
    'before it was the turn of this proposal': 'while the proposal was still queued',
    'has not heard yet how the shared state stands': 'has not synchronized the shared state yet',
    'is no text that UTF-8 can hold': 'cannot be encoded as UTF-8',
    'the covariance of the pose is none': 'the covariance of the pose is invalid',
    'has half a velocity': 'has an incomplete velocity',
    'changes wait here already': 'membership changes are already queued on this robot',
    'it was under way at': 'the membership change was under way at',
    'could take it until': 'accepted the membership change before',
    'it has no contact with a quorum, or': 'the robot has no contact with a quorum, or',
    'or has not caught up with the leader': 'or lags behind the leader',
    'it waits for a robot that has': 'the mission waits for a robot that has',
    'it looks for a robot;': 'the mission looks for a robot;',
    'may be anywhere': 'has too large a position uncertainty',
}
