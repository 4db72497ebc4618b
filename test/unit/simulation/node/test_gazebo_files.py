"""The robot model and the bridge configuration for Gazebo."""

from __future__ import annotations

import math
from pathlib import Path
import re
from xml.etree import ElementTree

import pytest
import yaml

from swarm_consensus.simulation.gazebo.bridge_config import expand
from swarm_consensus.simulation.gazebo.robot_model import description, instance
from swarm_consensus.simulation.gazebo.sdf import parse

ROOT = Path(__file__).resolve().parents[4]
MODEL = (ROOT / 'models' / 'swarm_robot' / 'model.sdf').read_text()
TEMPLATE = (ROOT / 'launch' / 'gazebo_bridge.yaml').read_text()
ROBOTS = [('robot_1', '/robot_1'), ('robot_2', '/team/robot_2')]


def texts(sdf: str, *tags: str) -> list[str | None]:
    return [element.text for element in ElementTree.fromstring(sdf).iter() if element.tag in tags]


def model_for(robot, namespace, model, version=9):
    return ElementTree.tostring(instance(parse(model), robot, namespace, version), 'unicode')


def topics_of(sdf):
    return {each for each in texts(sdf, 'topic', 'odom_topic', 'tf_topic') if 'truth' not in each}


def test_each_robot_gets_its_own_topics_and_frames() -> None:
    one, two = (model_for(*robot, MODEL, version=8) for robot in ROBOTS)
    assert 'gz_frame_id' not in model_for('a', '/a', one, version=9)
    assert topics_of(two) == {
        f'/team/robot_2/{name}'
        for name in (
            *('cmd_vel', 'odom', 'tf', 'scan', 'camera/image_raw', 'camera/depth/image_raw'),
        )
    }
    assert texts(two, 'frame_id', 'child_frame_id') == ['robot_2/odom', 'robot_2/base_link']
    assert sorted(map(str, texts(one, 'gz_frame_id'))) == [
        *['robot_1/camera_optical'] * 2, 'robot_1/lidar',
    ]  # fmt: skip
    model = ElementTree.fromstring(one).find('model')
    assert model is not None and model.get('name') == 'robot_1'


@pytest.mark.parametrize('model', ['<sdf/>', '<robot/>'])
def test_invalid_sdf_model_is_rejected(model: str) -> None:
    with pytest.raises(ValueError, match='must be SDF with exactly one <model>'):
        model_for('a', '/a', model)


def test_bridge_covers_all_model_topics_for_every_robot() -> None:
    entries = expand(TEMPLATE, [namespace for _, namespace in ROBOTS], {})
    assert len(entries) == 1 + 2 * 8
    topics = {entry['gz_topic_name']: entry for entry in entries}
    for robot in ROBOTS:
        for topic in topics_of(model_for(*robot, MODEL)):
            entry = topics[str(topic)]
            # All robots share /tf; every other topic is per robot.
            own = entry['ros_topic_name'] == topic
            assert own or (str(topic).endswith('/tf') and entry['ros_topic_name'] == '/tf')
    for entry in entries:
        assert re.fullmatch(r'[a-z0-9_]+/msg/[A-Za-z]+', entry['ros_type_name'])
        assert re.fullmatch(r'gz\.msgs\.[A-Za-z_]+', entry['gz_type_name'])
        to_gazebo = entry['ros_topic_name'].endswith('cmd_vel')
        assert entry['direction'] == ('ROS_TO_GZ' if to_gazebo else 'GZ_TO_ROS')
    ros = [entry['ros_topic_name'] for entry in entries if entry['ros_topic_name'] != '/tf']
    assert len(set(ros)) == len(ros)


@pytest.mark.parametrize(
    ('template', 'why'),
    [
        ('{', 'is not valid YAML'),
        ('a: b', 'must be a list'),
        ('- a: b', 'entry 1 of the bridge needs a topic name'),
        (TEMPLATE.replace('ROS_TO_GZ', 'BOTH'), "direction is 'BOTH', must be one of GZ_TO_ROS"),
    ],
)
def test_invalid_bridge_template_is_rejected(template: str, why: str) -> None:
    with pytest.raises(ValueError, match=re.escape(why)):
        expand(template, ['/a'], {})


def test_bridge_template_keeps_all_ros_gz_keys_and_their_types() -> None:
    rest = {'ros_type_name': 'r', 'gz_type_name': 'g', 'lazy': True, 'qos_profile': 'SENSOR_DATA'}
    given = [{'topic_name': '{namespace}/imu', **rest}, {'service_name': '/control'}]
    names = {'ros_topic_name': '/a/imu', 'gz_topic_name': '/a/imu', 'direction': 'BIDIRECTIONAL'}
    assert expand(yaml.safe_dump(given), ['/a'], {}) == [names | rest, given[1]]


def joints(sdf: str) -> dict[tuple[str, str], list[float]]:
    """Return x, y, z, roll, pitch and yaw from parent to child."""
    found = {}
    for joint in ElementTree.fromstring(description(parse(sdf)[0])).findall('joint'):
        parent, child, origin = (joint.find(tag) for tag in ('parent', 'child', 'origin'))
        assert parent is not None and child is not None and origin is not None
        numbers = f'{origin.get("xyz")} {origin.get("rpy")}'.split()
        found[str(parent.get('link')), str(child.get('link'))] = [*map(float, numbers)]
    return found


def test_model_sensors_have_tf_frames() -> None:
    """TF has each sensor's message frame, and z points forward in image frames (REP 103)."""
    quarter = math.pi / 2
    assert joints(model_for('a', '/a', MODEL)) == {
        ('a/base_link', 'a/camera'): [0.16, 0.0, 0.12, 0.0, 0.0, 0.0],
        ('a/camera', 'a/camera_optical'): pytest.approx([0.0, 0.0, 0.0, -quarter, 0.0, -quarter]),
        ('a/base_link', 'a/lidar'): [0.0, 0.0, 0.14, 0.0, 0.0, 0.0],
    }


@pytest.mark.parametrize(
    'pose',
    [
        '<pose>0 0 1 0 0 1.5707963</pose>',
        '<pose degrees="true">0 0 1 0 0 90</pose>',
        '<pose rotation_format="quat_xyzw">0 0 1 0 0 0.70710678 0.70710678</pose>',
        '<pose relative_to="body">-1 -2 0.5 0 0 1.5707963</pose>',
        '<pose relative_to="mast">0 0 0.3 0 0 1.5707963</pose>',
    ],
)
def test_sensors_on_other_links_get_correct_transforms(pose: str) -> None:
    """Sensors on other links get correct transforms in a user's model with its own frames."""
    sdf = f"""<sdf version="1.9"><model name="m">
      <link name="body"><pose>1 2 0.5 0 0 0</pose></link>
      <frame name="mast"><pose>0 0 0.7 0 0 0</pose></frame>
      <link name="head">{pose}
        <sensor name="eye" type="depth_camera"><pose>0.1 0 0 0 0.5 0</pose>
          <gz_frame_id>eye_frame</gz_frame_id></sensor>
      </link>
      <plugin name="d"><child_frame_id>body</child_frame_id></plugin>
    </model></sdf>"""
    found = joints(model_for('a', '/a', sdf))
    assert found.keys() == {('a/body', 'a/eye'), ('a/eye', 'a/eye_frame')}
    assert found['a/body', 'a/eye'] == pytest.approx(
        [-1.0, -1.9, 0.5, 0.0, 0.5, math.pi / 2], abs=1e-6
    )


def test_wheel_collision_geometry_matches_odometry_parameters() -> None:
    """Wheels collide as spheres; a wide wheel rests on its inner edge and turns 11 % too far."""
    model = ElementTree.fromstring(MODEL).find('model')
    assert model is not None
    radius, separation = model.findtext('.//wheel_radius'), model.findtext('.//wheel_separation')
    for side, sign in (('left', 1.0), ('right', -1.0)):
        wheel = model.find(f"link[@name='{side}_wheel']")
        assert wheel is not None
        assert wheel.findtext('collision/geometry/sphere/radius') == radius
        assert float(str(wheel.findtext('pose')).split()[1]) == sign * float(str(separation)) / 2


def test_lidar_detects_other_robots_but_not_its_own_housing() -> None:
    """Lidars see the housings of other robots; their rays would pass over a flat body."""
    link = ElementTree.fromstring(MODEL).find("model/link[@name='base_link']")
    assert link is not None
    lidar, housing = link.find("sensor[@name='lidar']"), link.find("visual[@name='lidar_housing']")
    assert lidar is not None and housing is not None
    assert lidar.findtext('pose') == housing.findtext('pose')
    radius = float(str(housing.findtext('geometry/cylinder/radius')))
    assert 0.0 < radius < float(str(lidar.findtext('lidar/range/min')))
