"""The collections of the consensus page. They change often, so only that page receives them."""

from __future__ import annotations

from dataclasses import replace

from swarm_consensus.views.console.panel import Collections
from swarm_consensus.views.evidence.doubts import answer_doubts
from swarm_consensus.views.values import SwarmView

SUMMARY_FIELDS = (
    'swarm', 'leader', 'term', 'has_quorum', 'quorum_size', 'parts', 'out_of_reach',
)  # fmt: skip
LISTS = ('robots', 'links', 'link_rows', 'detectors', 'decisions', 'subjects')


def consensus_collections(view: SwarmView) -> Collections:
    """Return `summary` and the lists of a snapshot; the ID of an item is its position."""
    # Each robot's answer names all voters, which grows with the square of the swarm's size.
    subjects = tuple(
        replace(
            subject, answers=tuple(replace(x, voters=()) for x in subject.answers), timelines=()
        )
        for subject in view.subjects
    )
    view = replace(view, subjects=subjects)
    summary = {name: getattr(view, name) for name in SUMMARY_FIELDS}
    summary['doubts'] = [(name, doubt) for name, doubt in answer_doubts(view).items() if doubt]
    return {
        'summary': {'': summary},
        **{name: {str(at): item for at, item in enumerate(getattr(view, name))} for name in LISTS},
    }
