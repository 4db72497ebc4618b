"""Optional features, one directory each."""

# The runtime steps the features in this order.
FEATURES = (
    'stop',
    'keyvalue',
    'missions',
    'tasks',
    'agreed',
    'shared_state',
    'models',
    'objects',
    'recall',
    'event_log',
    'agents',
)
