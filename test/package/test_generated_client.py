"""The static types and the exports of the client come from the manifests."""

from __future__ import annotations

from pathlib import Path
import runpy

from swarm_consensus.core.manifest import ClientAttribute, Manifest, manifests

TOOL = runpy.run_path(str(Path(__file__).parents[2] / 'tools' / 'generate_client.py'))
generated_sources = TOOL['generated_sources']


def test_generated_files_are_current() -> None:
    for path, source in generated_sources(manifests()).items():
        assert path.read_text() == source, 'run `python tools/generate_client.py`'


def test_a_new_manifest_adds_types_and_exports() -> None:
    client = ClientAttribute(
        'horn', 'client:Horn', 'client:AsyncioHorn', title='Horn', exports=('values:Honk,Pitch',)
    )
    sources = generated_sources([*manifests(), Manifest(name='horn', client=client)])
    assert '    horn: Horn\n' in sources[TOOL['TYPES_FILE']]
    assert '    horn: AsyncioHorn\n' in sources[TOOL['TYPES_FILE']]
    assert 'features.horn.values import Honk, Pitch\n' in sources[TOOL['EXPORTS_FILE']]
    assert "    'Pitch',\n" in sources[TOOL['EXPORTS_FILE']]
