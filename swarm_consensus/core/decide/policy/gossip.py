"""Valid combinations of gossip mode, level and rule."""

from __future__ import annotations

from swarm_consensus.core.decide.values.rule_names import POOLS
from swarm_consensus.core.decide.values.types import Gossip, Level

# The product cannot be made robust, since the number of liars is unknown; the mean can.
ROBUST_RULES = ('log_linear',)


def gossip_problem(gossip: Gossip, level: Level, rule: str) -> str:
    """
    Return why a gossip mode is invalid and how to fix it, or '' if it is valid.

    The message follows the setting's name: `subject.sign.gossip is 'x', ...`.
    """
    if gossip is Gossip.EXACT:
        return ''
    said = f"is '{gossip.value}'"
    if level is not Level.FUSED:
        return f'{said}, which only `level: fused` has; leave it out'
    if gossip is Gossip.ROBUST:
        if rule in ROBUST_RULES:
            return ''
        return f'{said}, which trims log-likelihoods; write `fusion: {ROBUST_RULES[0]}`, not {rule}'
    if rule not in POOLS:
        known = ' or '.join(f'`fusion: {name}`' for name in POOLS)
        return f'{said}, which sums the beliefs of the robots, as {known} do; {rule} needs `exact`'
    return ''


def robots_needed(liars: int) -> int:
    """Return the minimum swarm size that tolerates this many lying robots."""
    # A graph of n robots is at most ceil(n/2)-robust, and (2f + 1)-robustness is needed.
    return 4 * liars + 1


def liars_problem(gossip: Gossip, liars: int, robots: int) -> str:
    """
    Return why this many liars cannot be tolerated, or ''; see `gossip_problem`.

    :param liars: configured number of liars; 0 means as many as possible.
    """
    wanted = robots_needed(max(liars, 1))
    if gossip is not Gossip.ROBUST or robots >= wanted:
        return ''
    return f'is {liars or 1}, which needs {wanted} fully connected robots; there are {robots}'
