"""Reads and edits SDF files, and resolves the poses in them."""

from __future__ import annotations

import math
import os
from pathlib import Path
import re
from xml.etree.ElementTree import Element, SubElement, TreeBuilder, tostring
from xml.parsers import expat

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Transform, matrix
from swarm_consensus.core.base.typed_text import decode_text

_FILE_TAG = re.compile(r'uri|filename|.*_map|diffuse|normal')


def parse(text: str) -> Element:
    """
    Parse XML as leniently as Gazebo: it allows undeclared prefixes (`gz:`) and `--` in comments.

    :raises expat.ExpatError: the XML is invalid.
    """
    builder, parser = TreeBuilder(), expat.ParserCreate()
    parser.StartElementHandler, parser.EndElementHandler = builder.start, builder.end
    parser.CharacterDataHandler = builder.data
    ignored = re.compile(r'<!--.*?-->|<\?xml.*?\?>', re.DOTALL)
    parser.Parse(ignored.sub(lambda found: '\n' * found[0].count('\n'), text), True)
    return builder.close()


def read(path: Path) -> Element:
    """
    Read an XML file. Relative file names become absolute, so a copy works in any directory.

    :raises ValueError: the file is missing or invalid.
    """
    try:
        root = parse(decode_text(path.read_bytes(), path))
    except OSError as error:
        raise ValueError(f'cannot read {path}: {error.strerror}') from None
    except expat.ExpatError as error:
        raise ValueError(f'{path} is not valid XML: {error}') from None
    for element in root.iter():
        name = (element.text or '').strip().removeprefix('file://')
        if name and _FILE_TAG.fullmatch(element.tag) and os.path.exists(path.parent / name):
            element.text = str(path.parent.absolute() / name)
    return root


def write(root: Element, path: Path) -> None:
    """Write an XML file."""
    path.write_text(tostring(root, encoding='unicode'), encoding='utf-8')


def only(root: Element, tag: str) -> Element:
    """
    Return the single <world> or <model> element of a file.

    :raises ValueError: there is not exactly one.
    """
    found = root.findall(tag)
    if root.tag != 'sdf' or len(found) != 1:
        raise ValueError(f'the {tag} file must be SDF with exactly one <{tag}>')
    return found[0]


def put(parent: Element, path: str, content: object) -> None:
    """Set the text of a descendant such as `image/width`, creating it if it is missing."""
    for tag in path.split('/'):
        child = parent.find(tag)
        parent = SubElement(parent, tag) if child is None else child
    parent.text = str(content)


def numbers(*values: float) -> str:
    """Format numbers as element text."""
    return ' '.join(f'{each + 0.0:.9g}' for each in values)


def transform(*pose: float) -> Transform:
    """Return the transform of x, y, z, roll, pitch and yaw; without arguments, the identity."""
    pose = pose or (0.0,) * 6
    (sr, cr), (sp, cp), (sy, cy) = ((math.sin(angle), math.cos(angle)) for angle in pose[3:])
    rows = (
        (cy * cp, cy * sp * sr - sy * cr, cy * sp * cr + sy * sr),
        (sy * cp, sy * sp * sr + cy * cr, sy * sp * cr - cy * sr),
        (-sp, cp * sr, cp * cr),
    )
    return Transform(np.array(rows), np.array(pose[:3]))


def angles(pose: Transform) -> tuple[float, float, float]:
    """Return roll, pitch and yaw."""
    rows = pose.rotation
    pitch = math.asin(max(-1.0, min(1.0, -rows[2][0])))
    if math.isclose(abs(rows[2][0]), 1.0):
        # Gimbal lock: roll and yaw share one axis.
        return 0.0, pitch, math.atan2(-rows[0][1], rows[1][1])
    return math.atan2(rows[2][1], rows[2][2]), pitch, math.atan2(rows[1][0], rows[0][0])


def frame_pose(scope: Element, name: str, seen: tuple[str, ...] = ()) -> Transform:
    """Return the pose of a link, joint, frame or model in the model or world that contains it."""
    if name in seen:
        raise ValueError(f'the poses of {", ".join(seen)} are relative to each other')
    for element in scope:
        if element.get('name') == name and element.tag in ('link', 'joint', 'frame', 'model'):
            parent = element.findtext('child') or element.get('attached_to', '')
            return pose_in(scope, element, parent, (*seen, name))
    return transform()


def pose_in(
    scope: Element, element: Element, parent: str = '', seen: tuple[str, ...] = ()
) -> Transform:
    """
    Return the pose of an element in a model or world.

    :param parent: default frame if `relative_to` is not set; empty means the scope itself.
    :raises ValueError: a pose is invalid.
    """
    pose = element.find('pose')
    if pose is None:
        return frame_pose(scope, parent, seen)
    values = [float(each) for each in (pose.text or '').split()]
    if len(values) == 7:
        x, y, z, w = values[3:]
        local = Transform(matrix((x, y, z, w)), np.array(values[:3]))
    elif len(values) in (0, 6):
        unit = math.pi / 180 if pose.get('degrees') == 'true' else 1.0
        local = transform(*values[:3], *(unit * angle for angle in values[3:]))
    else:
        raise ValueError(f'the pose of {element.get("name")} has {len(values)} numbers, not 6 or 7')
    return frame_pose(scope, pose.get('relative_to') or parent, seen).after(local)
