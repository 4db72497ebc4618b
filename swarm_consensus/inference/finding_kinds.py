"""The kinds of findings that inference_node reports."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

CAMERA_BLIND = FindingKind(
    'camera-blind',
    FindingGroup.SENSORS,
    meaning='a camera is [covered, dark, saturated or frozen](sensors.md#a-camera-that-cannot-see)',
    fix='check its lens, light and driver',
)
