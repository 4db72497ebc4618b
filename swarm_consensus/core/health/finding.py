"""
The one form of a problem for `swarm check`, the diagnostics, the views, the metrics and the doctor.

Each part declares the kinds that it reports in its `finding_kinds.py`, which imports only this
module. The tables of docs/doctor.md and the dashboard's list of buttons are generated from them.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import asdict, dataclass, field, replace
from enum import StrEnum
import json
import re
from typing import Any

# A number that is not part of a name or address, a domain, or a setting as in `name = 0.5`.
_MEASURED = re.compile(r'(?<![\w.])(?<!domain )(?<! = )\d+(?:\.\d+)?(?!\.?\d)')


def without_measured_values(text: str) -> str:
    """Return the text of a finding without the numbers that change while it lasts."""
    return _MEASURED.sub('', text)


class Severity(StrEnum):
    """An ERROR keeps a robot or the swarm from working; a WARNING impairs or endangers it."""

    WARNING = 'warning'
    ERROR = 'error'


@dataclass(frozen=True, slots=True)
class Finding:
    """
    One problem. `FindingKind.finding` creates it; one from another version may have any code.

    :param code: its kind, such as `no-quorum`. It never changes, since scripts and alerts use it.
    :param text: what is wrong, in one line.
    :param fix: what to do; '' if the text says it.
    :param robots: the robots that report it or were examined; () for the swarm or this machine.
    :param shared: whether every robot derives it from the log; there is at most one for each code.
    :param event: for a finding about past events, the growing number of the newest; otherwise 0.
        Only such a finding can be acknowledged.
    :param about: the task, mission, robot, area or charger on which its fix acts, or ''.
    """

    code: str
    text: str
    fix: str = ''
    severity: Severity = Severity.WARNING
    robots: tuple[str, ...] = ()
    # A recording omits these fields; those above identify the finding.
    shared: bool = field(default=False, repr=False)
    event: int = field(default=0, repr=False)
    about: str = field(default='', repr=False)

    def __str__(self) -> str:
        return f'{self.text}: {self.fix}' if self.fix else self.text

    @property
    def identity(self) -> tuple[str, str]:
        """The code, and the text without its measured values. Names and settings stay."""
        if self.shared:
            return self.code, ''
        return self.code, without_measured_values(self.text)

    def to_json(self) -> dict[str, Any]:
        """Return the fields as JSON data; the last three only if they are set."""
        optional = ('shared', 'event', 'about')
        data = {key: value for key, value in asdict(self).items() if value or key not in optional}
        return {**data, 'severity': self.severity.value, 'robots': list(self.robots)}


class FindingGroup(StrEnum):
    """The sections of docs/doctor.md, by their headings."""

    NETWORK = 'Network'
    SWARM = 'Swarm'
    WORK = 'Work'
    RIGHT_OF_WAY = 'Right of way'
    SCHEDULES = 'Schedules and searches'
    SETTINGS = 'Settings, versions and models'
    FILE = 'The file'
    MACHINE = 'Machine'
    SENSORS = 'Sensors'


@dataclass(frozen=True, slots=True)
class FindingKind:
    """
    The declaration of all findings with one code.

    :param meaning: when it is reported, in Markdown with links relative to docs/.
    :param fix: the general remedy, also in Markdown. Each finding has its own, specific one.
    :param button: what the dashboard offers an operator: a key of `BUTTONS` in finding_actions.js,
        or '' if the fix is in a file or on a machine. A finding with an `event` always has a
        button to acknowledge it.
    """

    code: str
    group: FindingGroup
    meaning: str
    fix: str = "follow the finding's advice"
    button: str = ''

    def finding(
        self,
        text: str,
        fix: str = '',
        severity: Severity = Severity.WARNING,
        robots: tuple[str, ...] = (),
        *,
        shared: bool = False,
        event: int = 0,
        about: str = '',
    ) -> Finding:
        """Return a finding of this kind. The arguments are the fields of `Finding`."""
        return Finding(
            self.code, text, fix, severity, robots, shared=shared, event=event, about=about
        )


def findings_to_text(findings: Iterable[Finding]) -> str:
    """Return findings as JSON, for a diagnostic value."""
    return json.dumps([finding.to_json() for finding in findings], ensure_ascii=False)


def findings_from_text(text: str) -> tuple[Finding, ...]:
    """
    Parse the result of `findings_to_text`.

    :raises ValueError: the text is invalid.
    """
    try:
        return tuple(
            Finding(
                code=str(fields['code']),
                text=str(fields['text']),
                fix=str(fields['fix']),
                severity=Severity(fields['severity']),
                robots=tuple(map(str, fields['robots'])),
                shared=bool(fields.get('shared')),
                event=int(fields.get('event', 0)),
                about=str(fields.get('about', '')),
            )
            for fields in json.loads(text)
        )
    except (KeyError, TypeError, OverflowError, RecursionError) as error:
        raise ValueError(f'invalid findings: {error!r}') from None


def merge_findings(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Return the findings with errors first. Those that several robots report appear once."""
    by_identity: dict[tuple[str, str], Finding] = {}
    for finding in findings:
        key = finding.identity
        first = by_identity.get(key, finding)
        robots = tuple(dict.fromkeys((*first.robots, *finding.robots)))
        by_identity[key] = replace(finding if finding.event > first.event else first, robots=robots)
    return tuple(
        sorted(by_identity.values(), key=lambda finding: finding.severity is not Severity.ERROR)
    )
