"""Manifest of monitoring."""

from swarm_consensus.core.manifest import Manifest, NodeSettings, Part, Verb

MANIFEST = Manifest(
    name='metrics',
    findings='finding_kinds',
    consensus_settings=NodeSettings('settings:MetricsSettings', rank=20),
    verbs=(Verb('monitoring', 'cli.monitoring'),),
    part=Part(
        'node:MetricsEndpoint',
        enabled_by=('metrics_port',),
        validator='listener:validate',
        machine_check='listener:machine_problem',
        taps=True,
    ),
    schema='checks:SCHEMA',
)
