"""Optional features, one directory each."""

_DIRECTORIES = (
    'stop',
    'keyvalue',
    'fleet.missions',
    'fleet.tasks',
    'agreed',
    'shared_state',
    'models',
    'mapping.objects',
    'mapping.recall',
    'event_log',
    'agents',
    'admin.stations',
    'admin.access',
    'admin.backup',
    'admin.metrics',
    'admin.findings',
    'fleet.site',
    'fleet.routes',
    'fleet.schedules',
    'fleet.search',
    'fleet.driving',
    'fleet.charging',
    'fleet.controls',
    'fleet.dispatch',
    'rollout',
    'tuning',
    'fleet.fleet_state',
    'measurements',
    'fleet.work_record',
    'thumbnails',
)
# The package of each feature below `features/`, by the feature's name.
FEATURES = {package.rpartition('.')[2]: package for package in _DIRECTORIES}

# Packages beside `features/` that have a manifest. They add nodes, ROS names and sections of
# swarm.yaml, but nothing to the runtime.
PACKAGES = ('inference', 'simulation', 'views')
