"""Only the code that applies stored entries or opens stored files knows of other releases."""

from __future__ import annotations

import ast
from collections.abc import Callable
from functools import cache
from pathlib import Path
import re

PACKAGE = Path(__file__).parents[2] / 'swarm_consensus'
# These apply log entries, and read `ApplyRules`.
APPLY = {
    'core/decide/values/ledger.py',
    'core/log/runtime/log_applier.py',
    'core/log/state/commands.py',
    'core/log/state/deduplication.py',
    'core/log/state/replicated.py',
    'core/log/state/storage_format.py',
    'features/fleet/fleet_state/state.py',
    'features/fleet/missions/protocol/tasks.py',
    'features/fleet/search/protocol/table.py',
    'features/fleet/tasks/protocol/data.py',
    'features/fleet/tasks/protocol/state.py',
    'operations/recovery/rewriting.py',
}
# These compare a format: to raise it, to derive its rules, or to refuse data of a newer one.
COMPARE = {
    'core/loop/core_builder.py',
    'core/log/state/commands.py',
    'core/log/state/replicated.py',
    'core/log/state/storage_format.py',
    'features/event_log/protocol/segments.py',
    'operations/backup/archive.py',
    'operations/recovery/rewriting.py',
}
_RULES = re.compile(r'\bApplyRules\b|\brules_of\b|state\.rules\b|\.rules\.bounds_')
_FORMAT = re.compile(r'\b([A-Z_]+_)?FORMAT\b|\.format\b(?!\()|\b(storage_format|format_of)\b')
_VERSION = re.compile(r"package_version\(|'\d+\.\d+\.\d+'")
_ORDERINGS = (ast.Lt, ast.LtE, ast.Gt, ast.GtE)


@cache
def sources() -> dict[str, str]:
    return {str(path.relative_to(PACKAGE)): path.read_text() for path in PACKAGE.rglob('*.py')}


def modules_where(condition: Callable[[str], object]) -> set[str]:
    return {name for name, source in sources().items() if condition(source)}


def orders_by(pattern: re.Pattern[str], source: str) -> bool:
    """Return whether a module asks if something that matches is lower or higher."""
    return bool(pattern.search(source)) and any(
        isinstance(node, ast.Compare)
        and any(isinstance(operator, _ORDERINGS) for operator in node.ops)
        and pattern.search(ast.unparse(node))
        for node in ast.walk(ast.parse(source))
    )


def test_only_code_that_applies_entries_reads_their_rules() -> None:
    assert modules_where(_RULES.search) == APPLY


def test_no_behaviour_depends_on_a_format() -> None:
    assert modules_where(lambda source: orders_by(_FORMAT, source)) == COMPARE


def test_no_behaviour_depends_on_a_release() -> None:
    assert not modules_where(lambda source: orders_by(_VERSION, source))
    assert not modules_where(re.compile(r'\bRELEASE_\d|\bformat_in_force\b').search)


def test_a_gate_on_a_format_or_release_is_found() -> None:
    assert orders_by(_FORMAT, 'if core.state.format >= 29: pass')
    assert orders_by(_FORMAT, 'is_new = in_force >= ROSTER_FORMAT')
    assert orders_by(_VERSION, "is_old = peer.version < '0.7.0'")
