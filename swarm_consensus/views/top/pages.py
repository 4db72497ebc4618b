"""The tables of each page of `swarm top`. A narrow terminal leaves out the last columns."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from swarm_consensus.views.top import listings
from swarm_consensus.views.top.listings import Listing
from swarm_consensus.views.values import SwarmView


def _robots(view: SwarmView) -> Listing:
    """Return the robots; those that are not heard or have a problem come first."""
    listing = listings.robots(view)
    for status, row in zip(view.robots, listing.rows, strict=True):
        if status.role and not status.heard:
            row.cells['role'] = f'was {row.cells["role"]}'
    troubled = {
        row.robot
        for row in view.robots
        if row.state != 'left' and (row.state != 'alive' or row.problem or row.blind)
    }
    return replace(listing, rows=sorted(listing.rows, key=lambda row: row.key not in troubled))


def _detectors(view: SwarmView) -> Listing:
    columns = 'detector', 'state', 'problem', 'detects', 'images/s', 'model'
    return listings.detectors(view.detectors).showing(*columns)


def _decisions(view: SwarmView) -> Listing:
    columns = 'time', 'subject', 'choice', 'p', 'status', 'level', 'voters', 'known', 'index'
    return listings.decisions(view.decisions).showing(*columns)


def _subjects(view: SwarmView) -> Listing:
    columns = 'subject', 'says', 'answer', 'p', 'status', 'evidence', 'level', ''
    return listings.subjects(view.subjects).showing(*columns)


def _work(view: SwarmView) -> list[Listing]:
    return [listings.tasks(view.work.tasks), listings.missions(view.work.missions)]


def _overview(view: SwarmView) -> list[Listing]:
    tasks = listings.tasks(each for each in view.work.tasks if not each.ended)
    missions = listings.missions(each for each in view.work.missions if not each.ended)
    return [
        _robots(view).showing('robot', 'state', 'doing', 'battery', 'sees', 'why'),
        listings.findings(view).showing('level', 'finding'),
        _decisions(view),
        replace(tasks, title='active tasks'),
        replace(missions, title='active missions'),
    ]


def _robot_list(view: SwarmView) -> list[Listing]:
    robots = _robots(view).showing(
        'robot', 'state', 'doing', 'battery', 'sees', 'role', 'part', 'quorum', 'term', 'commit',
        'applied',
    )  # fmt: skip
    return [robots, _detectors(view)]


def _network(view: SwarmView) -> list[Listing]:
    traffic = replace(_robots(view), title='traffic', columns=('robot', 'state', 'sends'))
    return [listings.links(view.link_rows), traffic]


# In the order of their keys, from 1.
PAGES: dict[str, Callable[[SwarmView], list[Listing]]] = {
    'overview': _overview,
    'robots': _robot_list,
    'work': _work,
    'decisions': lambda view: [_decisions(view), _subjects(view)],
    'objects': lambda view: [listings.objects(view.objects)],
    'network': _network,
    'findings': lambda view: [listings.findings(view)],
}


def robot_page(view: SwarmView, robot: str) -> list[Listing]:
    """Return the findings, work, detectors, beliefs and links of one robot."""
    tables = [
        listings.findings(view),
        *_work(view),
        _detectors(view),
        _subjects(view),
        listings.links(row for row in view.link_rows if row.robot == robot),
    ]
    return [
        replace(each, rows=[row for row in each.rows if robot in row.robots]) for each in tables
    ]
