"""Former names of requests and responses, still used by imports and recordings."""

FORMER_NAMES = {
    'ActivityBeat': 'ActivityHeartbeat',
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

# Texts in the status that were reworded; recordings hold the earlier wording.
FORMER_TEXTS = {
    'told how it fares, and does no longer': 'no longer publishes on inference_status',
    'none has come since this robot': 'none has come on the topic belief since this robot',
}
