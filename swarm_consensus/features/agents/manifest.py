"""Manifest of language model agents."""

from typing import Any

from swarm_consensus.core.base.graph.access import Right, Use
from swarm_consensus.core.manifest import Executable, Manifest, Verb

AGENT_NODE = 'agent_node'
# Keys of the questions that wait for a person, and how the value of an answer begins.
APPROVALS = 'swarm_approvals/'
YES = b'yes '
NO = b'no '

_APPROVE = Right('approve', Use.CHANGE, 'Answer the question of an assistant.')


def _is_answer(change: Any) -> bool:
    return bool(change.key.startswith(APPROVALS)) and bytes(change.value).startswith((YES, NO))


MANIFEST = Manifest(
    name='agents',
    requires=(
        *('event_log', 'keyvalue', 'missions', 'objects', 'recall', 'search', 'site', 'stop'),
        'tasks',
    ),
    verbs=(Verb('approve', 'cli.approve'), Verb('mcp', 'cli.mcp')),
    schema='checks:SCHEMA',
    rights=(
        ('key_value', _APPROVE.when(_is_answer)),
        ('transaction', _APPROVE.when(lambda request: any(map(_is_answer, request.operations)))),
    ),
    executables=(
        Executable(
            AGENT_NODE,
            'node',
            validator='judge.validation:validate_judge',
            publishes=('belief', 'inference_status', 'diagnostics'),
            subscribes=('local_channel',),
            services=('propose', 'read', 'recall'),
            shared_memory=True,
        ),
    ),
)
