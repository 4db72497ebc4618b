"""`swarm sim` without a file: robots with cameras search for objects, in this process."""

from __future__ import annotations

import argparse
import sys

from swarm_consensus.cli._sim.dashboard import served_dashboard
from swarm_consensus.cli._sim.options import seed_of
from swarm_consensus.simulation.embedded.physics import missing

DEFAULT_LIMIT_S = 240.0


def run(arguments: argparse.Namespace) -> int:
    """Run the search; return 0 if it is complete and no robots contradict each other."""
    problem = missing()
    if problem:
        print(problem, file=sys.stderr)
        return 2
    # Imported late, since these modules need the optional packages.
    from rich.console import Console

    from swarm_consensus.examples.demo.search import report
    from swarm_consensus.examples.demo.search.mission import Search, SearchOptions

    options = SearchOptions(
        robots=5 if arguments.robots is None else arguments.robots,
        objects=8 if arguments.objects is None else arguments.objects,
        moving=arguments.moving or 0,
        seed=seed_of(arguments),
        loss=arguments.loss or 0.0,
        split=arguments.split,
        limit_s=DEFAULT_LIMIT_S if arguments.seconds is None else arguments.seconds,
    )
    console = Console()
    with (
        Search(options, lambda text: console.print(text, highlight=False)) as search,
        served_dashboard(arguments, search.swarm, search),
    ):
        outcome = search.run()
    picture = arguments.output / 'search.png'
    report.draw(outcome, picture)
    console.print(report.table(outcome))
    for line in report.lines(outcome):
        console.print(line, highlight=False, soft_wrap=True)
    console.print(f'picture: {picture}', highlight=False, soft_wrap=True)
    return 0 if outcome.complete and not outcome.contradictions else 1
