"""Manifest of right of way."""

from typing import Any

from swarm_consensus.core.graph.access import Right, Use, offer
from swarm_consensus.core.graph.name import service
from swarm_consensus.core.manifest import (
    ClientAttribute,
    LogCommandKind,
    Manifest,
    MessageKind,
    Part,
    RuntimePart,
    Verb,
)

FORMAT = 21

_READ = Right('read_routes', Use.PUBLIC, 'See routes and closed areas.')
_CLOSE = Right('close_area', Use.CHANGE, 'Close an area, and reopen it.')
_CLEAR = Right('clear_robot', Use.CHANGE, 'Free the floor of a lost robot.')


def _needed(core: Any) -> bool:
    """Return whether the robot has routes to serve; any leader must write the others' progress."""
    view = core.state.of(core.state.types[19]).view
    return bool(core.config.features['site'].right_of_way or view.routes or view.closures)


MANIFEST = Manifest(
    name='routes',
    requires=('site',),
    messages=(
        MessageKind(128, 'protocol.operations:RouteProgress', format=FORMAT, coalescing=('robot',)),
    ),
    commands=(LogCommandKind(19, 'protocol.table:RouteTable', format=FORMAT),),
    runtime=(
        RuntimePart(
            'runtime:RouteFeature',
            requests=('messages:RouteInput', 'listing:RouteListRequest'),
            receives=True,
            needed=_needed,
        ),
    ),
    part=Part('node:RouteServices'),
    client=ClientAttribute('routes', 'client:RouteMethods', 'client:AsyncioRouteMethods'),
    verbs=(Verb('routes', 'cli'),),
    names=(
        service(
            'list_routes', 'ListRoutes', 'List routes and closed areas.', stations=offer(_READ)
        ),
        service('close_area', 'CloseArea', 'Close or reopen an area.', stations=offer(_CLOSE)),
        service('clear_robot', 'ClearRobot', 'Clear a lost robot.', stations=offer(_CLEAR)),
    ),
)
