"""The results that a language model receives."""

from dataclasses import replace

from swarm_consensus.core.decide.values.types import Level, Status, no_answer
from swarm_consensus.features.agents.assistant.answers import plain


def test_confidence_is_not_rounded_up_to_certainty():
    decision = replace(no_answer('sign', Level.FUSED, Status.DECIDED, ''), confidence=0.99999)
    assert plain(decision)['confidence'] == 0.9999
