"""Text reports of a run with cameras."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.simulation.cameras.plan import CameraPlan
from swarm_consensus.simulation.cameras.run import CameraReport, plan_of


def command(seed: int, smallest: bool = False) -> str:
    """Return the command that replays a seed."""
    flag = ' --smallest-file' if smallest else ''
    return f'swarm simulate --cameras{flag} --seed {seed} --trace'


def description(report: CameraReport) -> str:
    """Return a summary of a successful run."""
    totals = ', '.join(f'{count} {name}' for name, count in sorted(report.totals.items()))
    return (
        f'seed {report.seed}: held. {_settings(report.plan)}\n'
        f'checked: {totals or "only ages and confidences"}\ntrace: {report.digest}'
    )


def failure_heading(seed: int, smallest: bool = False) -> str:
    """Return the line of settings that precedes the failure report of a seed."""
    return f'seed {seed}: {_settings(plan_of(seed, smallest))}\n'


def _settings(plan: CameraPlan) -> str:
    policy = plan.policy
    size = f'{len(policy.numbers)} numbers' if policy.numbers else f'{len(policy.labels)} labels'
    return (
        f'{len(plan.cameras)} robots, loss {plan.loss:g}, {size}, '
        f'{policy.level.name.lower()}, {policy.fusion}, quorum {policy.quorum}, '
        f'correlation {policy.correlation:g}, '
        f'confidence {policy.confidence:g}, revise {"on_change" if policy.revise else "never"}, '
        f'on_deadline {"decide" if policy.decide_at_deadline else "give_up"}, '
        f'evidence_age_max {policy.evidence_age_max_ns / SECOND:g}, '
        f'expires_after {policy.expires_after_ns / SECOND:g}, keep {policy.keep_ns / SECOND:g}'
    )
