"""Names of the decision rules and the levels that support them."""

from __future__ import annotations

import re

from swarm_consensus.core.decide.values.types import Level

# Evidence pools, supported at every level (fusion/rules.py, fusion/pooling.py).
POOLS = ('log_linear', 'linear')
# Rules for subjects of numbers, at every level (fusion/number_fusion.py).
NUMBER_RULES = (*POOLS, 'median')
# Sightings add up, and a robot that sees nothing does not outweigh them.
ANY = 'any'
# Rules for incremental fusion, at the fused and committed levels (fusion/rules.py).
FUSION_RULES = (*NUMBER_RULES, ANY)
# Rules that require all robots to evaluate the same ballots.
COUNTS = ('plurality', 'weighted_plurality')
MIDDLES = ('median', 'trimmed_mean')
AGREED_RULES = (*POOLS, *COUNTS, *MIDDLES, ANY)

_WORDS = r'[A-Za-z_]\w*(\.[A-Za-z_]\w*)*'
_ENTRY_POINT = re.compile(rf'{_WORDS}:{_WORDS}', re.ASCII)
ENTRY_POINT_LENGTH_MAX = 256


def is_entry_point(rule: str) -> bool:
    """Return whether a rule is user-defined (`package.module:function`)."""
    return ':' in rule


def rule_problem(rule: str, level: Level) -> str:
    """
    Return why a rule is invalid at a level and how to fix it, or '' if it is valid.

    The message follows the setting's name: `subject.sign.fusion is 'x', ...`. An entry point's
    existence is checked when it is loaded (fusion/entry_point.py).
    """
    if level is not Level.AGREED:
        if rule in FUSION_RULES:
            return ''
        if rule in AGREED_RULES or _ENTRY_POINT.fullmatch(rule):
            known = f'{", ".join(FUSION_RULES[:-1])} or {FUSION_RULES[-1]}'
            return f"is '{rule}', which only `level: agreed` has; use {known}"
        return f"is '{rule}', must be one of {', '.join(FUSION_RULES)}"
    if rule in AGREED_RULES:
        return ''
    if not is_entry_point(rule):
        return f"is '{rule}', must be one of {', '.join(AGREED_RULES)}, or package.module:function"
    if not _ENTRY_POINT.fullmatch(rule):
        return f"is '{rule}', which cannot name a function; write package.module:function"
    if len(rule) > ENTRY_POINT_LENGTH_MAX:
        return f'has {len(rule)} characters, but must have {ENTRY_POINT_LENGTH_MAX} at most'
    return ''
