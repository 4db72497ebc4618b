"""Text reports of a run: a summary, and the command that replays it."""

from __future__ import annotations

from swarm_consensus.simulation.storm import StormReport

BEYOND_HELP = 'too many voters lost their logs, so no leader can be elected\n'


def command(seed: int, wifi: bool = False) -> str:
    """Return the command that replays a seed."""
    return f'swarm simulate{" --wifi" if wifi else ""} --seed {seed} --trace'


def description(report: StormReport) -> str:
    """Return a summary of a successful run."""
    outcomes = ', '.join(f'{count} {name}' for name, count in sorted(report.outcomes.items()))
    return (
        f'seed {report.seed}: held. {report.robots} robots, {report.crashes} crashes, '
        f'last term {report.term}, {report.committed} entries committed\n'
        f'troubles: {", ".join(report.troubles) or "none"}\n'
        f'clients: {outcomes}; {report.operations} operations in the history\n'
        f'{_shared(report)}{BEYOND_HELP if report.beyond_help else ""}trace: {report.digest}'
    )


def _shared(report: StormReport) -> str:
    if not report.shared:
        return ''
    return f'shared state: {report.shared} changes, settled to level {report.settled}\n'
