"""The generated files are current, and every finding comes from a declaration."""

from __future__ import annotations

from functools import cache
import re

from generated_files import GENERATORS, ROOT, finding_kinds, finding_modules
import pytest

SOURCE = ROOT / 'swarm_consensus'


@cache
def sources() -> dict[str, str]:
    return {
        '.'.join(path.relative_to(ROOT).with_suffix('').parts): path.read_text()
        for path in SOURCE.rglob('*.py')
    }


def modules_with(call: str) -> set[str]:
    return {
        module
        for module, text in sources().items()
        if f'{call}(' in text and re.search(rf'\b{call}\(', text)
    }


@pytest.mark.parametrize('name', GENERATORS)
def test_generated_file_is_current(name: str) -> None:
    text = (ROOT / name).read_text()
    assert GENERATORS[name](text) == text, 'run `make generate`'


def test_every_reported_finding_is_declared() -> None:
    assert modules_with('Finding') == {'swarm_consensus.core.health.finding'}, 'use a FindingKind'
    assert modules_with('FindingKind') == set(finding_modules()), 'set `findings` in the manifest'


@pytest.mark.parametrize('module', finding_modules())
def test_every_declared_finding_is_reported(module: str) -> None:
    names = re.findall(r'^(\w+) = FindingKind\(', sources()[module], re.MULTILINE)
    users = ''.join(text for text in sources().values() if f'from {module} import' in text)
    assert names
    assert [name for name in names if f'{name}.finding(' not in users] == []


def test_declarations_of_findings_import_no_behaviour() -> None:
    for module in finding_modules():
        imported = re.findall(r'^(?:from|import) (\S+)', sources()[module], re.MULTILINE)
        assert imported == ['swarm_consensus.core.health.finding'], module


def test_the_page_defines_exactly_the_declared_buttons() -> None:
    """test_dashboard_frame.py makes a browser show them."""
    script = (SOURCE / 'views/live/page/finding_actions.js').read_text()
    defined = re.findall(r'^  (\w+):', script.partition('const BUTTONS')[2], re.MULTILINE)
    assert set(defined) == {kind.button for kind in finding_kinds().values() if kind.button}
