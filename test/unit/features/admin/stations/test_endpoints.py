"""The table of endpoints, and the parameters from which a gateway builds the same table."""

from pathlib import Path

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.names.topics import NAMES
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.admin.stations.endpoints import (
    endpoints,
    gateway_endpoints,
    mirrored_endpoints,
)

SWARM = """
swarm: s
robots: 2
network: {link: private}
subjects:
  animal: {labels: [cat, dog], deadline: 100, evidence_age_max: 100}
topics: {propose: suggest, decide: choose, odom: /wheel/odom}
judges:
  - {subject: animal, question: Which, model: m, input: compressed_image,
     endpoint: "http://localhost:1"}
consensus:
  station_topics: ["/map:nav_msgs/msg/OccupancyGrid"]
"""


def test_every_ros_name_declares_station_access():
    assert [name.key for name in NAMES if name.stations is None] == []


def test_actuation_and_inter_robot_topics_are_not_exposed_to_stations():
    offered = {each.action or each.key for each in endpoints([], {}).values()}
    local = {'cmd_vel', 'cmd_vel_in', 'navigate_to_pose', 'report_task', 'stop_button', 'tf'}
    local |= {'navigate_on_route', 'route_goal_pose', 'follow_path', 'park', 'keep_place'}
    local |= {'dock_robot', 'undock_robot'}
    assert not offered & (local | {name.key for name in NAMES if name.shared})


def test_endpoint_numbers_are_stable():
    numbers = {each.key: number for number, each in endpoints([], {}).items()}
    assert (numbers['stop'], numbers['decide/send_goal']) == (0xD4EF01F5, 0xD0A1026F)


def test_a_station_and_a_gateway_have_the_same_endpoints():
    swarm = parse_swarm(SWARM, Path('swarm.yaml'))
    mirrored = mirrored_endpoints(swarm, swarm.robots[0])
    assert mirrored.keys() == gateway_endpoints(compose(swarm)[0].parameters).keys()
    assert {
        '/robot_1/suggest',
        '/robot_1/choose/_action/feedback',
        '/robot_1/image/compressed',
        '/robot_1/map',
        '/diagnostics',
    } <= {each.name for each in mirrored.values()}


def test_station_topics_cannot_override_right_of_declared_endpoint():
    chosen = endpoints(['key_events:swarm_consensus/msg/KeyEvent'], {})
    assert chosen.keys() == endpoints([], {}).keys()


@pytest.mark.parametrize(
    'entry', ['scan', 'scan:LaserScan', ':a/msg/B', '~/a:a/msg/B', 'a b:a/msg/B', 'a:a/srv/B']
)
def test_invalid_station_topic_error_names_the_setting(entry):
    with pytest.raises(ValueError, match=r'^station_topics: '):
        endpoints([entry], {})
