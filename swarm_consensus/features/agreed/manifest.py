"""Manifest of the level `agreed`."""

from swarm_consensus.core.manifest import Diagnostic, Manifest

MANIFEST = Manifest(
    name='agreed',
    diagnostics=(
        Diagnostic('agreed quorum', 'agreed_quorum_size'),
        Diagnostic('agreed epochs under way', 'agreed_open'),
        Diagnostic('robots that lied', 'accused'),
    ),
)
