"""The table of reasons: each entry is recognized again, whatever a user's text in it says."""

from __future__ import annotations

from string import Formatter

import pytest

from swarm_consensus.core.base import reasons
from swarm_consensus.core.base.reasons import ReasonCode, code_of, match_reason, quoted_reason

CODES = {entry: code for code, entries in reasons.ENTRIES_BY_CODE.items() for entry in entries}
ENTRIES = {
    name: text for name, text in vars(reasons).items() if name.isupper() and isinstance(text, str)
}


def filled(entry: str, free_text: str = 'x') -> str:
    fields = {
        name: free_text if free else 7 for _, name, _, free in Formatter().parse(entry) if name
    }
    return entry.format(**fields)


@pytest.mark.parametrize('name', ENTRIES)
def test_entry_is_recognized_as_itself_only(name):
    entry = ENTRIES[name]
    assert [each for each in ENTRIES.values() if match_reason(each, filled(entry))] == [entry]
    assert code_of(filled(entry)) is CODES.get(entry)


@pytest.mark.parametrize('name', sorted(ENTRIES.keys() - {'LOOKUP_FAILED', 'RETRY_REJECTED'}))
def test_free_text_in_an_entry_does_not_change_its_code(name):
    entry = ENTRIES[name]
    for text in ('', 'it\'s "a"\n`b` {c}', *map(filled, CODES)):
        assert match_reason(entry, filled(entry, text))
        assert code_of(filled(entry, text)) is CODES.get(entry), text


@pytest.mark.parametrize(
    'other', ["'{}' is not a label of subject 'sign'", 'unknown location "{}"', "no task '{}'"]
)
def test_quoted_name_in_another_reason_selects_no_entry(other):
    for text in map(filled, CODES):
        for name in (text, text[1:], text[:-1], text[1:-1]):
            assert code_of(other.format(name)) is None, name


def test_failed_lookup_has_the_code_of_its_cause_and_not_of_the_name():
    name = f'a": {reasons.EXPIRED}'
    for cause, code in ((reasons.INACTIVE, ReasonCode.UNAVAILABLE), ('no site', None)):
        assert code_of(reasons.LOOKUP_FAILED.format(name=name, reason=cause)) is code


def test_rejected_retry_quotes_its_whole_reason():
    entry = reasons.RETRY_REJECTED
    inner = reasons.LACKS_RIGHT.format(name='a', role='b', right=filled(entry, reasons.INACTIVE))
    text = entry.format(why='no answer: it is cut off', status='REFUSED', reason=inner)
    assert quoted_reason(entry, text) == inner
