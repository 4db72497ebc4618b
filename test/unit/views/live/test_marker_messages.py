"""Tests of the marker messages and configuration files for RViz and Foxglove."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from builtin_interfaces.msg import Time
import pytest
from visualization_msgs.msg import Marker as MarkerMessage
import yaml

from swarm_consensus.views.live.view_node import marker_array
from swarm_consensus.views.markers import BLUE, LAYERS, Marker, Shape
from swarm_consensus.views.settings import MARKERS_TOPIC, VIEW_PARAMETERS

STAMP = Time(sec=7)


def marker(layer: str, shape: Shape = Shape.CUBE, **more: Any) -> Marker:
    return Marker(layer, ('key',), shape, (1.0, 2.0, 3.0), (0.1, 0.2, 0.3), BLUE, **more)


def test_marker_array_starts_with_delete_all_and_has_unique_ids() -> None:
    array = marker_array([marker('robots'), marker('robots'), marker('links')], 'arena', STAMP)
    wipe, *drawn = array.markers
    assert wipe.action == MarkerMessage.DELETEALL and wipe.ns == ''
    assert [(each.ns, each.id) for each in drawn] == [('robots', 0), ('robots', 1), ('links', 0)]
    assert {each.action for each in drawn} == {MarkerMessage.ADD}
    assert {each.header.frame_id for each in array.markers} == {'arena'}
    assert {each.header.stamp.sec for each in array.markers} == {7}
    assert [each.action for each in marker_array([], 'arena', STAMP).markers] == [
        MarkerMessage.DELETEALL
    ]


@pytest.mark.parametrize(
    ('shape', 'kind'),
    [
        (Shape.CUBE, MarkerMessage.CUBE),
        (Shape.CYLINDER, MarkerMessage.CYLINDER),
        (Shape.LINES, MarkerMessage.LINE_LIST),
        (Shape.STRIP, MarkerMessage.LINE_STRIP),
        (Shape.TEXT, MarkerMessage.TEXT_VIEW_FACING),
    ],
)
def test_marker_message_carries_all_marker_fields(shape: Shape, kind: int) -> None:
    points = ((4.0, 5.0, 6.0), (7.0, 8.0, 9.0))
    array = marker_array([marker('tasks', shape, points=points, text='t')], 'arena', STAMP)
    message = array.markers[1]
    assert (message.type, message.text) == (kind, 't')
    at, scale, color = message.pose.position, message.scale, message.color
    assert (at.x, at.y, at.z) == (1.0, 2.0, 3.0)
    # Without a unit quaternion, RViz warns about every marker.
    assert message.pose.orientation.w == 1.0
    assert (scale.x, scale.y, scale.z) == (0.1, 0.2, 0.3)
    assert (color.r, color.g, color.b, color.a) == pytest.approx(
        (BLUE.red, BLUE.green, BLUE.blue, 1.0)
    )
    assert tuple((p.x, p.y, p.z) for p in message.points) == points


def test_rviz_config_matches_view_node_markers(repository: Path) -> None:
    """swarm.rviz matches view_node's markers; test/node/views/test_view.py checks the publisher."""
    rviz = yaml.safe_load((repository / 'config' / 'swarm.rviz').read_text())
    manager = rviz['Visualization Manager']
    default = {parameter.name: parameter.default for parameter in VIEW_PARAMETERS}
    assert manager['Global Options']['Fixed Frame'] == default['frame_id']
    floor, display = (each for each in manager['Displays'] if 'Topic' in each)
    assert floor['Topic'] == display['Topic'] | {'Value': '/site_map'}
    assert display['Class'] == 'rviz_default_plugins/MarkerArray' and display['Enabled']
    assert display['Topic']['Value'] == f'/{MARKERS_TOPIC}'
    # The QoS matches the publisher's, so an RViz opened later shows the swarm immediately.
    assert display['Topic']['Durability Policy'] == 'Transient Local'
    assert display['Topic']['Reliability Policy'] == 'Reliable'
    assert sorted(display['Namespaces']) == sorted(LAYERS)
    assert all(display['Namespaces'].values())
