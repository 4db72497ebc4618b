"""A result is true if it is a success, and a read that was not served has no content."""

from dataclasses import MISSING, fields, is_dataclass
from typing import get_origin, get_type_hints

import pytest

from swarm_consensus import client
from swarm_consensus.client import NoAnswerError, Status
from swarm_consensus.core.client.values import with_stamp
from swarm_consensus.core.decide.values.types import Level, no_answer

FAILURES = (Status.REFUSED, Status.UNKNOWN, Status.NO_QUORUM)
WAITS = (client.TaskRun, client.MissionRun, client.SearchRun)
# These also describe a failure: who the voters are, or which robots were silent.
NOT_CONTENT = {
    client.Members: {'voters', 'learners'},
    client.ReleasedStops: {'stops'},
    client.LogPage: {'missing'},
    client.MemoryList: {'answered', 'silent', 'by_words', 'skipped', 'rejected'},
    client.ModelListing: {'away', 'unreported'},
    client.PolicyListing: {'temperatures'},
}


def is_result(kind):
    has_status = is_dataclass(kind) and get_type_hints(kind).get('status') is Status
    return has_status and kind not in (client.Decision, client.MapObject)


RESULTS = [kind for name in client.__all__ if is_result(kind := getattr(client, name))]


def result(kind, status):
    hints = get_type_hints(kind)
    required = [x.name for x in fields(kind) if x.default is x.default_factory is MISSING]
    empty = {name: hints[name]() for name in required if name != 'status'}
    return kind(**empty | {'status': status, 'reason': 'why'})


@pytest.mark.parametrize('kind', RESULTS)
def test_only_a_success_is_true(kind):
    assert not any(result(kind, status) for status in FAILURES)
    assert bool(result(kind, Status.DECIDED)) == (kind not in WAITS)


@pytest.mark.parametrize('kind', RESULTS)
def test_content_raises_unless_the_read_was_served(kind):
    lists = {x for x, hint in get_type_hints(kind).items() if get_origin(hint) in (tuple, dict)}
    for name in lists - NOT_CONTENT.get(kind, set()):
        assert not getattr(result(kind, Status.DECIDED), name)
        for status in FAILURES:
            failed = result(kind, status)
            assert failed == result(kind, status) and 'why' in repr(failed)
            if status is Status.NO_QUORUM and hasattr(kind, 'has_content'):
                assert failed.has_content and not getattr(failed, name)
                continue
            with pytest.raises(NoAnswerError, match=f'{status.name}: why'):
                getattr(failed, name)


@pytest.mark.parametrize(
    ('kind', 'name'),
    [
        (client.KeyRange, 'value'),
        (client.KeyRange, 'item'),
        (client.Reading, 'decision'),
        (client.SharedReading, 'value'),
        (client.SharedReading, 'count'),
    ],
)
def test_read_without_a_quorum_is_not_a_missing_key(kind, name):
    assert not getattr(result(kind, Status.DECIDED), name)
    with pytest.raises(NoAnswerError):
        getattr(result(kind, Status.NO_QUORUM), name)


def test_results_of_other_shapes_are_false_after_a_failure():
    decision = with_stamp(no_answer('door', Level.COMMITTED, Status.NO_QUORUM, 'why'))
    query = client.MissionAnswer(None, 'why')
    model = client.ModelParameters('signs', False, 'why')
    contribution = client.Contribution(False, 'why', 0, '')
    motion = client.FleetMotion(at_rest=False)
    assert not any([decision, client.Merged(decision, ()), query, model, contribution, motion])
    for failed, name in ((query, 'answer'), (model, 'arrays')):
        with pytest.raises(NoAnswerError, match='why'):
            getattr(failed, name)
    assert client.MissionAnswer(None, '').answer is None
