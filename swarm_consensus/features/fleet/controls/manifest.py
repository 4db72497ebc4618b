"""Manifest of the controls."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.graph.access import LOCAL, NameSpace, Right, Use, offer
from swarm_consensus.core.base.graph.name import IN, service, topic
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import (
    ClientAttribute,
    LogCommandKind,
    Manifest,
    Part,
    RuntimePart,
    Verb,
)

# The first format that has the controls.
FORMAT = 26

_READ = Right('read_fleet', Use.PUBLIC, 'See activities, orders, expected times and signals.')
_ORDER = Right('order_robot', Use.CHANGE, 'Take a robot out of service, or send it away.', 'name')
_PARK = Right('park_all', Use.CHANGE, 'Park all robots.')
_RELEASE = Right('release_parked', Use.CHANGE, 'Let the parked robots work again.')
_LOCATE = Right('change_location', Use.CHANGE, 'Add, move or remove a location.', 'name')


def _is_needed(core: Any) -> bool:
    """Return whether the replicated state uses this feature."""
    state = core.state
    controls = state.controls
    return bool(state.roster.rows or controls.parked or controls.orders or controls.locations)


MANIFEST = Manifest(
    name='controls',
    requires=('charging', 'keyvalue', 'missions', 'routes', 'schedules', 'site', 'tasks'),
    findings='finding_kinds',
    reserved=(
        ReservedName(NameSpace.KEY, 'swarm_consensus/alarms/active/...', None),
        ReservedName(NameSpace.KEY, 'swarm_consensus/alarms/missed/...', None),
    ),
    commands=(LogCommandKind(22, 'protocol.table:ControlTable', format=FORMAT),),
    runtime=(
        RuntimePart(
            'runtime:ControlFeature', requests=('messages:ControlInput',), needed=_is_needed
        ),
    ),
    part=Part('node:ControlServices'),
    client=ClientAttribute(
        'controls',
        'client:ControlMethods',
        'client:AsyncioControlMethods',
        title='Controls',
        exports=(
            'client:ControlOutcome',
            'listing:AwaitedSignals,FleetListing,RobotSummary,TaskOutlook',
        ),
    ),
    verbs=(
        Verb('robots', 'cli.robots'),
        Verb('park', 'cli.park'),
        Verb('locations', 'cli.locations'),
    ),
    names=(
        topic(
            'park_all',
            'std_msgs/msg/Bool',
            'True parks all robots.',
            IN,
            stations=offer(publish=(_PARK,), latched=True),
        ),
        topic(
            'confirm_button',
            'std_msgs/msg/Bool',
            'True confirms the step at which this robot waits.',
            IN,
            stations=LOCAL,
        ),
        service(
            'list_fleet',
            'ListFleet',
            'List what each robot does, and when tasks are expected to be done.',
            stations=offer(_READ),
        ),
        service(
            'control_fleet',
            'ControlFleet',
            'Give an order to one robot, park or release all, or change a location.',
            stations=offer(
                _ORDER.when(lambda r: r.OUT_OF_SERVICE <= r.operation <= r.GO_TO),
                _PARK.when(lambda r: r.operation == r.PARK_ALL),
                _RELEASE.when(lambda r: r.operation == r.RELEASE),
                _LOCATE.when(lambda r: r.ADD_LOCATION <= r.operation <= r.REMOVE_LOCATION),
            ),
        ),
    ),
)
