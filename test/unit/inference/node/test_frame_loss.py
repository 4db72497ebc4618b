"""When lost frames are a finding, which remedy it gives, and when the node moves to UDP."""

from __future__ import annotations

from pathlib import Path
import shlex

import pytest

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.ros.processes.middleware import LOOPBACK_PROFILE
from swarm_consensus.inference.node.frame_loss import REPORTS, FrameCounts, FrameLoss, SensorPath

# A best-effort 720p camera, under the limit of most kernels.
PATH = SensorPath(
    topic='/r/image',
    is_raw_image=True,
    is_publisher_reliable=False,
    is_subscription_reliable=False,
    has_shared_memory=True,
    can_use_udp=True,
    buffer_bytes=212_992,
    frame_bytes=2_764_800,
)
LARGE_BUFFER = replace(PATH, buffer_bytes=4 << 20)
GOOD = FrameCounts(received=30)
LOSSY = FrameCounts(received=1, lost=29)
OVERFLOWING = FrameCounts(lost=30, dropped_datagrams=900)
SYSCTL = 'run `sysctl -w net.core.rmem_max=16777216` on this robot (now 212992)'


def after(*reports: FrameCounts) -> FrameLoss:
    loss = FrameLoss()
    for counts in reports:
        loss.add(counts)
    return loss


@pytest.mark.parametrize(
    'reports',
    [
        [LOSSY, LOSSY, GOOD],
        [FrameCounts(received=20, lost=10)] * REPORTS,
        [FrameCounts(received=30, dropped_datagrams=5)] * REPORTS,
        [LOSSY] * REPORTS + [GOOD] * (REPORTS // 2),
    ],
    ids=['before the subscription is reliable', 'a minority', 'other topics', 'recovered'],
)
def test_brief_or_minor_losses_are_no_finding_and_restart_nothing(reports):
    loss = after(*reports)
    assert loss.finding(LARGE_BUFFER, is_silent=False) is None
    assert not loss.is_cured_by_udp(LARGE_BUFFER)


def test_loss_without_dropped_datagrams_names_the_profile_for_the_driver():
    finding = after(LOSSY, LOSSY, LOSSY).finding(PATH, is_silent=False)
    assert finding.text == '/r/image: 87 of 90 frames were lost on the way to this node'
    reach, profile = shlex.split(finding.fix.split('`')[1])
    # The advice must not open the driver to the network.
    assert reach == 'ROS_AUTOMATIC_DISCOVERY_RANGE=SYSTEM_DEFAULT'
    lines = Path(profile.partition('=')[2]).read_text().splitlines()
    lines.remove('      <segment_size>33554432</segment_size>')
    assert lines == LOOPBACK_PROFILE.read_text().splitlines()
    assert SYSCTL in finding.fix and 'publish reliably' in finding.fix


@pytest.mark.parametrize('changes', [{'can_use_udp': False}, {'has_shared_memory': False}])
def test_sysctl_is_not_advised_where_it_would_change_nothing(changes):
    finding = after(LOSSY, LOSSY, LOSSY).finding(replace(PATH, **changes), is_silent=False)
    assert 'sysctl' not in finding.fix


def test_dropped_datagrams_name_the_sysctl_until_it_is_set():
    loss = after(*[OVERFLOWING] * 3)
    finding = loss.finding(PATH, is_silent=False)
    assert finding.fix.startswith(SYSCTL) and 'shared memory' not in finding.fix
    assert 'sysctl' not in loss.finding(replace(PATH, buffer_bytes=16 << 20), is_silent=False).fix


def test_silent_publisher_loses_frames_only_if_a_loss_was_measured():
    overflowing = after(*[FrameCounts(dropped_datagrams=900)] * 5).finding(PATH, is_silent=True)
    assert overflowing.code == 'frames-lost' and SYSCTL in overflowing.fix
    idle = after(*[FrameCounts()] * 5).finding(PATH, is_silent=True)
    assert idle.code == 'topic-silent' and 'transport: udp' in idle.fix


def test_reliable_publisher_needs_only_a_setting_of_the_node():
    path = replace(PATH, is_publisher_reliable=True, is_raw_image=False)
    fix = after(LOSSY, LOSSY, LOSSY).finding(path, is_silent=False).fix
    assert fix.endswith('restart this node with `reliability: reliable`')


def test_node_moves_to_udp_only_if_the_frames_would_arrive_there():
    loss = after(LOSSY, LOSSY, LOSSY)
    assert loss.is_cured_by_udp(LARGE_BUFFER)
    assert not after(*[OVERFLOWING] * 3).is_cured_by_udp(LARGE_BUFFER)
    for changes in (
        {'buffer_bytes': 212_992},
        {'frame_bytes': 3840 * 2160 * 3},
        {'has_shared_memory': False},
        {'can_use_udp': False},
    ):
        assert not loss.is_cured_by_udp(replace(LARGE_BUFFER, **changes)), changes
