"""Writes the files that come from declarations. `make generate` runs generate_client.py first."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable, Sequence
from importlib import import_module
from pathlib import Path
import re

from swarm_consensus.cli._support.verbs import GROUPS, summaries, verb_modules
from swarm_consensus.core.client.cli.arguments import Parser
from swarm_consensus.core.health.finding import FindingGroup, FindingKind
from swarm_consensus.core.manifest import all_manifests, check_unique
from swarm_consensus.core.ros.patches.catalog import PATCHES
from swarm_consensus.core.settings.reference.default_yaml import default_yaml
from swarm_consensus.core.settings.reference.parameter_tables import replace_tables
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.views.foxglove import foxglove_json

ROOT = Path(__file__).resolve().parents[1]


def finding_modules() -> list[str]:
    """Return the modules that declare findings. The core and the doctor have no manifest."""
    return [
        'swarm_consensus.core.health.finding_kinds',
        'swarm_consensus.operations.finding_kinds',
        *(owner.module_name(owner.findings) for owner in all_manifests() if owner.findings),
    ]


def finding_kinds() -> dict[str, FindingKind]:
    """
    Return all kinds of findings by their codes, in alphabetical order.

    :raises ValueError: a code is declared twice.
    """
    declared = {
        f'{module}.{name}': kind
        for module in finding_modules()
        for name, kind in vars(import_module(module)).items()
        if isinstance(kind, FindingKind)
    }
    check_unique('finding', ((kind.code, name) for name, kind in declared.items()))
    return {kind.code: kind for kind in sorted(declared.values(), key=lambda kind: kind.code)}


def _replace_table(
    page: str, title: str, header: Sequence[str], rows: Iterable[Sequence[str]]
) -> str:
    """Return a page with a new table below the marker that has this title."""
    marker = f'<!-- make generate: {title} -->\n\n'
    before, has_marker, rest = page.partition(marker)
    if not has_marker:
        raise ValueError(f'the page needs the line {marker.strip()}, and an empty line below it')
    table = ''.join(
        '| ' + ' | '.join(cell.replace('|', r'\|') for cell in row) + ' |\n'
        for row in (header, ['---'] * len(header), *rows)
    )
    return before + marker + table + re.sub(r'\A(\|.*\n)*', '', rest)


def _with_finding_tables(page: str) -> str:
    kinds = finding_kinds().values()
    for group in FindingGroup:
        rows = [(f'`{kind.code}`', kind.meaning, kind.fix) for kind in kinds if kind.group is group]
        page = _replace_table(page, group, ('code', 'meaning', 'fix'), rows)
    return page


def _finding_buttons() -> str:
    rows = [
        f"  '{code}': '{kind.button}',\n" for code, kind in finding_kinds().items() if kind.button
    ]
    return (
        '// Written by `make generate` from each FindingKind that has a button.\n\n'
        f'export const BUTTON_OF_CODE = {{\n{"".join(rows)}}};\n'
    )


def _with_patch_table(page: str) -> str:
    rows = []
    for patch in PATCHES:
        report = f' ([report](https://github.com/{patch.report}))' if patch.report else ''
        defect = patch.defect + report
        rows.append((f'`{patch.name}`', defect, patch.change, patch.when_off, patch.tested_on))
    return _replace_table(
        page, 'Patches', ('name', 'defect', 'change', 'when off', 'tested on'), rows
    )


def _with_verb_tables(page: str) -> str:
    verbs = summaries()
    for group, title in GROUPS.items():
        rows = [_verb_row(name, verb.text) for name, verb in verbs.items() if verb.group == group]
        page = _replace_table(page, title, ('command', 'purpose', 'see'), rows)
    return page


def _verb_row(name: str, text: str) -> tuple[str, str, str]:
    module = import_module(verb_modules()[name])
    parser = Parser()
    module.add_arguments(parser)
    words = ['swarm', name]
    words += [_usage(argument) for argument in parser._actions if not argument.option_strings]
    target = getattr(module, 'MANUAL', '')
    link = f'[{target.partition("#")[0]}]({target})' if target else ''
    return f'`{" ".join(words)}`', text, link


def _usage(argument: argparse.Action) -> str:
    word = '|'.join(argument.choices or ()) or str(argument.metavar or argument.dest).upper()
    return word if argument.required else f'[{word}]'


# Each function takes the present text of its file, and returns the new one.
GENERATORS: dict[str, Callable[[str], str]] = {
    'config/swarm.yaml': lambda _: default_yaml(),
    'config/foxglove.json': lambda _: foxglove_json(
        load_swarm(ROOT / 'config/swarm.yaml', robots=[])
    ),
    'docs/commands.md': _with_verb_tables,
    'docs/doctor.md': _with_finding_tables,
    'docs/parameters.md': replace_tables,
    'docs/patches.md': _with_patch_table,
    'swarm_consensus/views/live/page/finding_buttons.js': lambda _: _finding_buttons(),
}


def main() -> None:
    """Write the files that are outdated, and print their names."""
    for name, generate in GENERATORS.items():
        path = ROOT / name
        old_text = path.read_text(encoding='utf-8') if path.exists() else ''
        new_text = generate(old_text)
        if new_text != old_text:
            path.write_text(new_text, encoding='utf-8')
            print(name)


if __name__ == '__main__':
    main()
