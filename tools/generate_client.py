"""
Writes the static types, the exports and the reference of the client from the manifests:

    python tools/generate_client.py

This is outside `swarm_consensus.client`, which may fail to import while its files are outdated.
"""

from __future__ import annotations

import ast
from collections.abc import Sequence
from pathlib import Path
import subprocess
import sys

from swarm_consensus.core.manifest import Manifest, manifests

ROOT = Path(__file__).resolve().parents[1]
TYPES_FILE = ROOT / 'swarm_consensus' / 'client' / 'robot_client.py'
EXPORTS_FILE = TYPES_FILE.with_name('__init__.py')
MARKER = '# The rest of this file is generated from the manifests by tools/generate_client.py.\n'


def generated_sources(features: Sequence[Manifest]) -> dict[Path, str]:
    """Return the content that each generated Python file has with these features."""
    with_client = [feature for feature in features if feature.client]
    return {
        TYPES_FILE: _format(TYPES_FILE, _types_source(with_client)),
        EXPORTS_FILE: _format(EXPORTS_FILE, _exports_source(with_client)),
    }


def _types_source(features: Sequence[Manifest]) -> str:
    imports = []
    classes = []
    for prefix in ('', 'Asyncio'):
        bases = [f'{prefix}BaseClient']
        body = [f'    """The methods of `{prefix}SwarmClient`."""\n']
        for feature in features:
            reference = feature.client.twin if prefix else feature.client.methods
            imports.append(_import_statement(feature, reference))
            class_name = reference.partition(':')[2]
            if feature.client.name:
                body.append(f'    {feature.client.name}: {class_name}\n')
            else:
                bases.append(class_name)
        classes += [f'class {prefix}RobotClient({", ".join(bases)}):\n', *body]
    return _handwritten_part(TYPES_FILE) + ''.join(sorted(imports) + classes)


def _exports_source(features: Sequence[Manifest]) -> str:
    imports = [
        _import_statement(feature, reference)
        for feature in features
        for reference in feature.client.exports
    ]
    source = _handwritten_part(EXPORTS_FILE) + ''.join(sorted(imports))
    names = [node.name for node in ast.walk(ast.parse(source)) if isinstance(node, ast.alias)]
    return f'{source}\n__all__ = {sorted(names)}\n'


def _handwritten_part(path: Path) -> str:
    text = path.read_text(encoding='utf-8')
    return text[: text.index(MARKER)] + MARKER


def _import_statement(feature: Manifest, reference: str) -> str:
    module, _, names = reference.partition(':')
    return f'from {feature.module_name(module)} import {names}\n'


def _format(path: Path, source: str) -> str:
    for action in (['check', '--select', 'I,RUF022', '--fix'], ['format']):
        command = [sys.executable, '-m', 'ruff', *action, '--quiet', '--stdin-filename', str(path)]
        source = subprocess.check_output(command, input=source, encoding='utf-8', cwd=ROOT)
    return source


def main() -> None:
    """Write the files."""
    for path, source in generated_sources(manifests()).items():
        path.write_text(source, encoding='utf-8')
    # This import needs the files above.
    from swarm_consensus.client.reference import reference

    (ROOT / 'docs' / 'client.md').write_text(reference(), encoding='utf-8')


if __name__ == '__main__':
    main()
