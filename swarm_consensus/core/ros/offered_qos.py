"""
The QoS that a topic's publishers offer: its text form, and the QoS for subscribing and playback.

The text is rosbag2's `offered_qos_profiles` in metadata version 9, which rosbag2 assumes for files
from other writers. It is one line of JSON, which is also valid YAML.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
import json

from rclpy.duration import Duration
from rclpy.qos import (
    DurabilityPolicy,
    HistoryPolicy,
    LivelinessPolicy,
    QoSProfile,
    ReliabilityPolicy,
)

from swarm_consensus.core.base.units import SECOND


def matching_qos(offered: Sequence[QoSProfile], depth: int) -> QoSProfile:
    """Return the strongest QoS that all publishers offer."""
    reliable = all(each.reliability == ReliabilityPolicy.RELIABLE for each in offered)
    latched = all(each.durability == DurabilityPolicy.TRANSIENT_LOCAL for each in offered)
    return QoSProfile(
        history=HistoryPolicy.KEEP_LAST,
        depth=depth,
        reliability=ReliabilityPolicy.RELIABLE if reliable else ReliabilityPolicy.BEST_EFFORT,
        durability=DurabilityPolicy.TRANSIENT_LOCAL if latched else DurabilityPolicy.VOLATILE,
    )


# Discovery does not report a publisher's depth. This one lets playback run ahead of a subscriber.
PLAYBACK_DEPTH = 1_000
_POLICIES = ('history', 'reliability', 'durability', 'liveliness')
_DURATIONS = ('deadline', 'lifespan', 'liveliness_lease_duration')


def qos_text(offered: Iterable[QoSProfile]) -> str:
    """Return the distinct profiles as text; '' if there are none."""
    texts = sorted({_profile_text(each) for each in offered})
    return f'[{", ".join(texts)}]' if texts else ''


def _profile_text(profile: QoSProfile) -> str:
    fields: dict[str, object] = {name: getattr(profile, name).name.lower() for name in _POLICIES}
    fields['depth'] = profile.depth
    for name in _DURATIONS:
        sec, nsec = divmod(getattr(profile, name).nanoseconds, SECOND)
        fields[name] = {'sec': sec, 'nsec': nsec}
    fields['avoid_ros_namespace_conventions'] = profile.avoid_ros_namespace_conventions
    return json.dumps(fields)


def playback_qos(text: str) -> QoSProfile:
    """
    Return the QoS for republishing recorded messages.

    It is always reliable, because that also matches best-effort subscribers. For the same reason,
    a latched profile is preferred among several.

    :param text: output of `qos_text`.
    :raises ValueError: the text is invalid.
    """
    qos = QoSProfile(depth=PLAYBACK_DEPTH, reliability=ReliabilityPolicy.RELIABLE)
    if not text:
        return qos
    try:
        fields = max(json.loads(text), key=lambda each: each['durability'] == 'transient_local')
        if fields['durability'] == 'transient_local':
            qos.durability = DurabilityPolicy.TRANSIENT_LOCAL
        if fields['liveliness'] == 'manual_by_topic':
            qos.liveliness = LivelinessPolicy.MANUAL_BY_TOPIC
        for name in _DURATIONS:
            nanoseconds = fields[name]['sec'] * SECOND + fields[name]['nsec']
            setattr(qos, name, Duration(nanoseconds=nanoseconds))
    except (ValueError, LookupError, TypeError, OverflowError) as error:
        raise ValueError(f'the recorded QoS is invalid: {error!r}') from None
    return qos
