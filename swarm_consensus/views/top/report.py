"""A whole snapshot as rich tables, for `swarm top --once`."""

from __future__ import annotations

from dataclasses import replace

from rich.console import Group, RenderableType
from rich.table import Table

from swarm_consensus.views.findings import alarm_lines, missing_diagnostics
from swarm_consensus.views.text import headline, network, styled
from swarm_consensus.views.top import listings
from swarm_consensus.views.top.listings import Listing, cell_text
from swarm_consensus.views.values import SwarmView

ROWS_SHOWN = 10
LINKS_SHOWN = 6
SUBJECTS_SHOWN = 12
# Columns with long text, which wraps when space is short.
_LONG = ('sees', 'sends', 'status', 'reason', 'problem', 'detects')


def render(view: SwarmView) -> RenderableType:
    """Render a snapshot, without empty tables."""
    good = view.has_quorum and not view.alarms
    summarized = alarm_lines(view.findings)
    others = (line for line in view.alarms if line not in summarized)
    alarms = (*alarm_lines(view.findings, in_full=True), *others)
    subjects = listings.subjects(view.subjects[:SUBJECTS_SHOWN], repeat=False)
    return Group(
        styled(headline(view), 'bold green' if good else 'bold red'),
        *(styled(line, 'bold red') for line in alarms),
        *(styled(line, 'yellow') for line in network(view)),
        *(styled(line, 'dim') for line in missing_diagnostics(view) + listings.notes(view)),
        *_first(listings.decisions(view.decisions)),
        *_table(listings.robots(view)),
        *_worst(listings.detectors(view.detectors), ROWS_SHOWN),
        *_worst(listings.links(view.link_rows), LINKS_SHOWN),
        *_table(replace(subjects, unlisted=len(view.subjects[SUBJECTS_SHOWN:]))),
        *_first(listings.objects(view.objects)),
        *(styled(line, 'red') for line in listings.work_problem(view)),
        *_first(listings.tasks(view.work.tasks)),
        *_first(listings.missions(view.work.missions)),
    )


def _first(listing: Listing) -> list[Table]:
    unlisted = len(listing.rows[ROWS_SHOWN:])
    return _table(replace(listing, rows=listing.rows[:ROWS_SHOWN], unlisted=unlisted))


def _worst(listing: Listing, shown: int) -> list[Table]:
    if len(listing.rows) > shown:
        title = f'{listing.title}: the worst {shown} of {len(listing.rows)}'
        listing = replace(listing, title=title, rows=listing.rows[:shown])
    return _table(listing)


def _table(listing: Listing) -> list[Table]:
    if not listing.rows:
        return []
    table = Table(
        title=listing.title, title_justify='left', title_style='bold', expand=True, box=None
    )
    for column in listing.columns:
        table.add_column(column, overflow='ellipsis', no_wrap=column not in _LONG)
    for row in listing.rows:
        cells = (cell_text(row.cells.get(column, '')) for column in listing.columns)
        table.add_row(*cells, style=row.style)
    if listing.unlisted:
        table.add_row(f'and {listing.unlisted} more')
    return [table]
