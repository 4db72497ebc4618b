"""Text reports of a run: a summary, and the command that replays it."""

from __future__ import annotations

from swarm_consensus.simulation.adversary.arena import AdversaryReport


def command(seed: int, wifi: bool = False) -> str:
    """Return the command that replays a seed."""
    return f'swarm simulate --agreed{" --wifi" if wifi else ""} --seed {seed} --trace'


def description(report: AdversaryReport) -> str:
    """Return a summary of a successful run."""
    plan = report.plan
    liars = ', '.join(f'{robot} {name}' for robot, name in plan.liars.items())
    kind = 'that may lie' if plan.lies else 'that may crash'
    return (
        f'seed {report.seed}: held. {plan.robots} robots, {plan.faults} {kind}, '
        f'{"common" if plan.common else "local"} coin, {plan.epochs} epochs\n'
        f'network: {plan.style}{", word by word" if plan.apart else ""}; '
        f'liars: {liars or "none"}\n'
        f'{report.steps} steps, at most {report.rounds} rounds; {report.reboots} reboots, '
        f'{report.crashed} crashed for good, {report.dropped} messages did not decode, '
        f'{report.accused} contradictions seen\n'
        f'trace: {report.digest}'
    )
