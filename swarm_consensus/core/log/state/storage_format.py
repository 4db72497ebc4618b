"""
The storage format: the commands that a log may hold, and the rules by which they are applied.

A log states its format in a key, so each entry keeps the meaning that it had when it was written.
A leader whose log is at an older format begins its term with the entry that raises the key. Every
command of this release therefore follows that entry, and no feature has to ask for the format.
"""

from __future__ import annotations

from swarm_consensus.core.base.values import value

# Raise it for a new command, a new field of one, or a new rule (docs/wire.md).
STORAGE_FORMAT = 35
# The format is 1 while this key is missing.
FORMAT_KEY = 'swarm_consensus/format'
_DIGITS_MAX = 9


@value
class ApplyRules:
    """
    The rules that depend on the format of an entry. Only code that applies an entry reads them.

    :param commands_up_to: a command that a later format has introduced is skipped; None skips none.
    :param bounds_each_start: `schedule_to_start` holds for every attempt of an activity.
    :param deletes_task_data: a task that ends deletes its keys.
    :param separates_client_ids: the request ids of clients are not in the session table.
    :param missions_add_tasks: the task steps of missions add and cancel tasks.
    :param missions_begin_searches: the search steps of missions begin searches.
    :param reopens_questions: a search can ask a settled question again.
    :param limits_ledger: a full ledger refuses new subjects.
    :param bounds_parents: the limits of a mission's history hold when its child ends.
    :param advises_missions: a large history gets the event `ContinueAdvised`, and the limit of all
        missions fails the one that has ignored it most.
    :param reserves_key_changes: a full key-value store still takes changes of signing keys.
    """

    commands_up_to: int | None
    bounds_each_start: bool
    deletes_task_data: bool
    separates_client_ids: bool
    missions_add_tasks: bool
    missions_begin_searches: bool
    reopens_questions: bool
    limits_ledger: bool
    bounds_parents: bool
    advises_missions: bool
    reserves_key_changes: bool


def rules_of(storage_format: int) -> ApplyRules:
    """Return the rules for the entries of a format."""
    return ApplyRules(
        commands_up_to=storage_format if storage_format < 34 else None,
        bounds_each_start=storage_format >= 3,
        deletes_task_data=storage_format >= 8,
        separates_client_ids=storage_format >= 18,
        missions_add_tasks=storage_format >= 22,
        missions_begin_searches=storage_format >= 23,
        reopens_questions=storage_format >= 28,
        limits_ledger=storage_format >= 29,
        bounds_parents=storage_format >= 29,
        advises_missions=storage_format >= 35,
        reserves_key_changes=storage_format >= 35,
    )


def newer_format_reason(storage_format: int) -> str:
    """Return why this release cannot apply a log of some format, or '' if it can."""
    if storage_format <= STORAGE_FORMAT:
        return ''
    return (
        f'the log has format {storage_format}, and this release knows formats up to '
        f'{STORAGE_FORMAT}: update this robot to the release that wrote the log'
    )


def parse_format(text: bytes) -> int:
    """Return the format in a value of FORMAT_KEY. A log of format 1 may hold any value there."""
    return int(text) if text.isdigit() and len(text) <= _DIGITS_MAX else 1
