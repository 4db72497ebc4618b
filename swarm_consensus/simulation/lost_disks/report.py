"""Text reports of a run with lost disks."""

from __future__ import annotations

from swarm_consensus.simulation.lost_disks.run import DiskReport


def command(seed: int) -> str:
    """Return the command that replays a seed."""
    return f'swarm simulate --disks --seed {seed} --trace'


def description(report: DiskReport) -> str:
    """Return a summary of a successful run."""
    totals = ', '.join(f'{count} {name}' for name, count in sorted(report.totals.items()))
    return f'seed {report.seed}: held. {totals}\ntrace: {report.digest}'
