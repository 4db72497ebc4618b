"""The kinds of findings that inference_node and detections_node report."""

from swarm_consensus.core.health.finding import FindingGroup, FindingKind

CAMERA_BLIND = FindingKind(
    'camera-blind',
    FindingGroup.SENSORS,
    meaning='a camera is [covered, dark, garbled or frozen](sensors.md#a-camera-that-cannot-see)',
    fix='check its lens, light and driver',
)
CAMERA_SHARED = FindingKind(
    'camera-shared',
    FindingGroup.SENSORS,
    meaning='[several cameras or robots](sensors.md#one-topic-for-each-camera) use one image topic',
    fix='give each camera its own topic, and one robot',
)
DETECTIONS_UNUSABLE = FindingKind(
    'detections-unusable',
    FindingGroup.SENSORS,
    meaning='[your detector](detectors.md#your-own-detector-node) has wrong classes or scores',
    fix='correct `detect`, `labels` or the detector',
)
LABEL_NEVER_DETECTED = FindingKind(
    'label-never-detected',
    FindingGroup.SENSORS,
    meaning='[your detector](detectors.md#your-own-detector-node) may not have a label of `detect`',
    fix='give its entry `labels`, or show the object to the camera',
)
FRAMES_LOST = FindingKind(
    'frames-lost',
    FindingGroup.SENSORS,
    meaning='most messages of a sensor are lost on the way to `inference_node`',
    fix='enlarge [the named buffer](sensors.md#large-messages)',
)
WINDOW_UNUSABLE = FindingKind(
    'window-unusable',
    FindingGroup.SENSORS,
    meaning='the samples of [a window](topics.md#a-model-on-a-window) have gaps or a wrong rate',
    fix='correct `fields` or `window`, or the rate of the driver',
)
MODELS_OVER_BUDGET = FindingKind(
    'models-over-budget',
    FindingGroup.SENSORS,
    meaning='[the CPU budget](sensors.md#cpu-time) makes a model too slow for its subjects',
    fix='raise `cpu_share`, or use a smaller model or an accelerator',
)
PROVIDER_FALLBACK = FindingKind(
    'provider-fallback',
    FindingGroup.SENSORS,
    meaning='one of the `providers` of a model is missing or has failed',
    fix='correct the cause and restart the node, or remove that provider',
)
