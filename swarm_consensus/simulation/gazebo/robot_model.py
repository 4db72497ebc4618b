"""Adapts a robot's SDF model: topics, frames, `simulation` settings and sensor mounts."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
import copy
import math
from xml.etree.ElementTree import Element, SubElement, tostring

from swarm_consensus.core.base.geometry.rigid import Transform
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.simulation.gazebo import sdf

GROUND_TRUTH = 'ground_truth'
TRUTH_RATE_HZ = 20.0
# For each model-related `simulation` setting: the element it applies to and the path within it.
_CAMERAS, _LIDARS, _DRIVE = './/sensor[camera]', './/sensor[lidar]', './/plugin[left_joint]'
SETTINGS = {
    'image_width': (_CAMERAS, 'camera/image/width'),
    'image_height': (_CAMERAS, 'camera/image/height'),
    'camera_rate': (_CAMERAS, 'update_rate'),
    'scan_rate': (_LIDARS, 'update_rate'),
    'odom_rate': (_DRIVE, 'odom_publish_frequency'),
}
_TOPICS = ('topic', 'odom_topic', 'tf_topic')
_FRAMES = ('frame_id', 'child_frame_id', 'gz_frame_id')
# Transform from the camera body to the optical frame: z forward, x right, y down (REP 103).
_OPTICAL = sdf.transform(0.0, 0.0, 0.0, -math.pi / 2, 0.0, -math.pi / 2)
# Gazebo interprets a rate of 0 as "every step".
_NEVER_HZ = 1e-9


def configure(root: Element, values: Mapping[str, Value]) -> None:
    """Apply the SETTINGS present in `values`. A sensor with a rate of 0 is removed."""
    for key, (owners, path) in SETTINGS.items():
        for owner in root.findall(owners) if key in values else ():
            if values[key] or owner.tag != 'sensor':
                sdf.put(owner, path, values[key] or _NEVER_HZ)
            else:
                next(link for link in root.iter('link') if owner in link).remove(owner)


def instance(template: Element, robot: str, namespace: str, version: int) -> Element:
    """
    Return one robot's copy of a model, which also publishes its true pose.

    Relative topics move into the namespace, and frames get the robot's name as a prefix.

    :param version: Gazebo major version; version 9 renamed `gz_frame_id` to `frame_id`.
    :raises ValueError: if the template is not an SDF file with exactly one model.
    """
    root = copy.deepcopy(template)
    model = sdf.only(root, 'model')
    model.set('name', robot)
    for sensor in model.iter('sensor'):
        frame = _frame_of(sensor)
        for element in [each for each in sensor if each.tag in _FRAMES]:
            sensor.remove(element)
        sdf.put(sensor, 'frame_id' if version >= 9 else 'gz_frame_id', frame)
    for element in model.iter():
        text = (element.text or '').strip()
        if element.tag in _TOPICS and not text.startswith('/'):
            element.text = f'{namespace}/{text}'
        elif element.tag in _FRAMES:
            element.text = f'{robot}/{text}'
    base, pose = _base(model)
    truth = SubElement(
        model,
        'plugin',
        filename='gz-sim-odometry-publisher-system',
        name='gz::sim::systems::OdometryPublisher',
    )
    for tag, content in {
        'odom_topic': f'{namespace}/{GROUND_TRUTH}',
        'odom_covariance_topic': f'{namespace}/{GROUND_TRUTH}/covariance',
        'tf_topic': f'{namespace}/{GROUND_TRUTH}/tf',
        'odom_frame': 'world',
        'robot_base_frame': base,
        'odom_publish_frequency': TRUTH_RATE_HZ,
        'xyz_offset': sdf.numbers(*pose.translation),
        'rpy_offset': sdf.numbers(*sdf.angles(pose)),
    }.items():
        sdf.put(truth, tag, content)
    return root


def mounts(model: Element) -> Iterator[tuple[str, str, Transform]]:
    """Yield parent frame, child frame and transform for the sensors of an `instance`."""
    base, base_pose = _base(model)
    frames = {base}
    for link in model.findall('link'):
        for sensor in link.findall('sensor'):
            body, frame = f'{model.get("name")}/{sensor.get("name")}', _frame_of(sensor)
            if frame in frames:  # such as a depth camera that is registered to a camera
                continue
            frames |= {body, frame}
            pose = sdf.pose_in(model, sensor, link.get('name', ''))
            yield base, body, base_pose.inverse().after(pose)
            if frame != body:
                yield body, frame, _OPTICAL if _is_camera(sensor) else sdf.transform()


def description(model: Element) -> str:
    """Return the frames of an `instance` as URDF, for the topic `robot_description`."""
    root = Element('robot', name=model.attrib['name'])
    SubElement(root, 'link', name=_base(model)[0])
    for parent, child, pose in mounts(model):
        SubElement(root, 'link', name=child)
        joint = SubElement(root, 'joint', name=f'{child}_joint', type='fixed')
        SubElement(joint, 'parent', link=parent)
        SubElement(joint, 'child', link=child)
        xyz, rpy = sdf.numbers(*pose.translation), sdf.numbers(*sdf.angles(pose))
        SubElement(joint, 'origin', xyz=xyz, rpy=rpy)
    return tostring(root, encoding='unicode')


def _base(model: Element) -> tuple[str, Transform]:
    """Return the odometry's child frame and its pose in the model."""
    prefix = f'{model.get("name")}/'
    links = [link.get('name', '') for link in model.findall('link')] or ['base_link']
    link = model.findtext('.//plugin/child_frame_id', links[0]).removeprefix(prefix)
    return prefix + link, sdf.frame_pose(model, link if link in links else links[0])


def _frame_of(sensor: Element) -> str:
    default = f'{sensor.get("name")}{"_optical" if _is_camera(sensor) else ""}'
    return (sensor.findtext('frame_id') or sensor.findtext('gz_frame_id') or default).strip()


def _is_camera(sensor: Element) -> bool:
    return sensor.get('type', '').endswith('camera')
