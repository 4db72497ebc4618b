"""Tests that the non-ROS member's DDS types match those that ROS generates."""

from __future__ import annotations

from typing import Any, get_args

import pytest

pytest.importorskip('cyclonedds')

from builtin_interfaces.msg import Time
from std_msgs.msg import Header

from swarm_consensus.examples import _dds_types
from swarm_consensus.msg import Belief, Decision
from swarm_consensus.srv import Propose

PAIRS = [
    (_dds_types.Time, Time),
    (_dds_types.Header, Header),
    (_dds_types.Belief, Belief),
    (_dds_types.Decision, Decision),
    (_dds_types.ProposeRequest, Propose.Request),
    (_dds_types.ProposeReply, Propose.Response),
]
NAMES = {'str': 'string', 'float32': 'float', 'float64': 'double'}


def ros_name(kind: Any) -> str:
    """Return the ROS name of a field's DDS type."""
    if hasattr(kind, '__idl_typename__'):
        package, folder, _, name = kind.__idl_typename__.split('::')
        return f'{package}/{name.removesuffix("_")}' if folder == 'msg' else name
    name, *element = [getattr(part, '__name__', str(part)) for part in (kind, *get_args(kind))]
    metadata = getattr(kind, '__metadata__', ())
    if metadata and hasattr(metadata[0], 'subtype'):
        return f'sequence<{ros_name(metadata[0].subtype)}>'
    plain = metadata[0] if metadata else name
    return NAMES.get(plain, plain)


@pytest.mark.parametrize(('ours', 'theirs'), PAIRS, ids=lambda kind: kind.__name__)
def test_dds_type_fields_match_the_ros_interface_in_order(ours: Any, theirs: Any) -> None:
    fields = {name: ros_name(kind) for name, kind in ours.__annotations__.items()}
    assert list(fields.items()) == list(theirs.get_fields_and_field_types().items())


@pytest.mark.parametrize(
    ('marked', 'plain'),
    [
        (_dds_types.MarkedRequest, _dds_types.ProposeRequest),
        (_dds_types.MarkedReply, _dds_types.ProposeReply),
    ],
    ids=lambda kind: kind.__name__,
)
def test_types_with_a_request_header_keep_the_same_name_and_fields(marked: Any, plain: Any) -> None:
    assert marked.__idl_typename__ == plain.__idl_typename__
    assert list(marked.__annotations__.items())[2:] == list(plain.__annotations__.items())
