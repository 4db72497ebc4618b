"""
Defaults of a subject's keys that follow from other parts of swarm.yaml.

They are the same on all robots, although the nodes that cause them may run on only some.
"""

from __future__ import annotations

from dataclasses import replace

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.decide.policy.settings import (
    EVIDENCE_AGE_MAX_S,
    TIME_LIMIT_S_MAX,
    default_revise,
    serving,
)
from swarm_consensus.core.settings.consensus_parameters import final_subjects
from swarm_consensus.core.settings.draft import SwarmDraft, plain_values, text
from swarm_consensus.core.settings.schema import NodeList, sections_of

# A belief must last until the next one arrives, which may be late or lost.
LIFETIME_PERIODS = 3


def with_subject_defaults(draft: SwarmDraft) -> SwarmDraft:
    """Return the draft with the keys that suit the features and the slow nodes of each subject."""
    final = {x for robot in draft.robots for x in final_subjects(plain_values(robot.consensus))}
    periods_s = _longest_periods_s(draft)
    subjects = []
    for subject in draft.subjects:
        name = text(subject.name)
        defaults: dict[str, Value] = {}
        if name in final:
            defaults['revise'] = default_revise(plain_values(subject.settings), is_final=True)
        lifetime_s = round(LIFETIME_PERIODS * periods_s.get(name, 0.0), 3)
        if lifetime_s > EVIDENCE_AGE_MAX_S:
            defaults['evidence_age_max'] = min(lifetime_s, TIME_LIMIT_S_MAX)
        subjects.append(subject.with_defaults(defaults))
    return replace(draft, named={**draft.named, 'subjects': tuple(subjects)})


def _longest_periods_s(draft: SwarmDraft) -> dict[str, float]:
    names = {text(subject.name) for subject in draft.subjects}
    longest_s: dict[str, float] = {}
    for section in sections_of(NodeList):
        for node in (node for robot in draft.robots for node in robot.nodes[section.key]):
            for subject, period_s in section.belief_periods_s(plain_values(node.settings)).items():
                name = serving(names, subject)
                longest_s[name] = max(period_s, longest_s.get(name, 0.0))
    return longest_s
