"""Manifest of language model agents."""

from swarm_consensus.core.manifest import Executable, Manifest, Verb

AGENT_NODE = 'agent_node'

MANIFEST = Manifest(
    name='agents',
    requires=('keyvalue', 'missions', 'recall'),
    verbs=(Verb('approve', 'cli.approve'), Verb('mcp', 'cli.mcp')),
    schema='checks:SCHEMA',
    executables=(
        Executable(
            AGENT_NODE,
            'node',
            validator='judge.validation:validate_judge',
            publishes=('belief', 'inference_status', 'diagnostics'),
            services=('recall',),
            shared_memory=True,
        ),
    ),
)
