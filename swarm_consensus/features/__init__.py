"""Optional features, one directory each."""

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
    'stations',
    'access',
    'backup',
    'metrics',
    'findings',
    'site',
    'routes',
    'schedules',
    'search',
    'driving',
    'shift',
    'charging',
    'controls',
    'dispatch',
    'rollout',
    'tuning',
    'fleet_state',
    'measurements',
    'work_record',
)

# Packages beside `features/` that have a manifest. They add nodes, ROS names and sections of
# swarm.yaml, but nothing to the runtime.
PACKAGES = ('inference', 'simulation', 'views')
