"""Manifest of the fleet's state."""

from swarm_consensus.core.manifest import Manifest, StateAdapter

MANIFEST = Manifest(
    name='fleet_state',
    requires=('controls', 'dispatch', 'keyvalue', 'missions', 'tasks'),
    state_adapter=StateAdapter(
        state='state:FleetState',
        commands='layout:COMMANDS',
        # Stored snapshots have the controls (22) directly after the types of stops and tasks.
        first_types=(16, 17, 18, 22),
    ),
)
