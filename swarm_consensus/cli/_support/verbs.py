"""Finds the verbs and lists them by purpose, without importing them."""

from __future__ import annotations

import ast
from dataclasses import dataclass
import importlib.util
from pathlib import Path
import shutil
import textwrap

from swarm_consensus.core.manifest import all_manifests

# The values of a verb's `GROUP` and their titles, in the order of `swarm --help`.
GROUPS = {
    'set up': 'Set up and start a swarm',
    'operate': 'Operate a swarm',
    'watch': 'Look at a swarm',
    'use': 'Use a swarm',
    'try': 'Try it without robots',
    'develop': 'For developers',
}
_DEFAULT_GROUP = 'use'


@dataclass(frozen=True, slots=True)
class VerbSummary:
    """The help line of a verb and its key in `GROUPS`."""

    text: str
    group: str


def verb_modules() -> dict[str, str]:
    """Return the module of each verb, in alphabetical order: this package's and the manifests'."""
    own = {path.stem for path in Path(__file__).parents[1].glob('[!_]*.py')} - {'main'}
    found = {name.replace('_', '-'): f'swarm_consensus.cli.{name}' for name in own}
    for manifest in all_manifests():
        found |= {verb.name: manifest.module_name(verb.module) for verb in manifest.verbs}
    return dict(sorted(found.items()))


def summaries() -> dict[str, VerbSummary]:
    """Return the summary of each verb, read from its source."""
    return {name: _summary(name, module) for name, module in verb_modules().items()}


def _summary(name: str, module: str) -> VerbSummary:
    spec = importlib.util.find_spec(module)
    if spec is None or spec.origin is None:
        raise ModuleNotFoundError(f'the verb {name} has no module {module}')
    tree = ast.parse(Path(spec.origin).read_text(encoding='utf-8'))
    group = _DEFAULT_GROUP
    for statement in tree.body:
        match statement:
            case ast.Assign(targets=[ast.Name(id='GROUP')], value=value):
                group = ast.literal_eval(value)
    if group not in GROUPS:
        raise ValueError(f'GROUP in {module} is {group!r}; use one of {", ".join(GROUPS)}')
    return VerbSummary((ast.get_docstring(tree) or '').partition('\n')[0], group)


def verb_list(verbs: dict[str, VerbSummary]) -> str:
    """Return the verbs under the titles of their groups, wrapped for the terminal."""
    indent = max(map(len, verbs)) + 4
    width = max(shutil.get_terminal_size().columns - 2, indent + 20)
    sections = []
    for group, title in GROUPS.items():
        rows = [
            textwrap.fill(
                verb.text,
                width,
                initial_indent=f'  {name}'.ljust(indent),
                subsequent_indent=' ' * indent,
            )
            for name, verb in verbs.items()
            if verb.group == group
        ]
        if rows:
            sections.append('\n'.join([f'{title}:', *rows]))
    return '\n\n'.join(sections)
