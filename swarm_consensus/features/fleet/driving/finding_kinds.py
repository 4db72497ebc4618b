"""The kinds of findings of the feature `driving`."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

NAV2_INPUT_DEAD = FindingKind(
    'nav2-input-dead',
    FindingGroup.RIGHT_OF_WAY,
    meaning='a costmap, the collision monitor, the localization or the gate [gets no '
    'data](nav-worker.md#sensors), so a robot with Nav2 does not drive',
    fix='set the named value, or repair the sensor. Undock a robot that [does not know its '
    'dock](charging.md#a-lidar-that-is-off-in-the-dock)',
)
