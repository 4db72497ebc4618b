"""An explanation has the record of its own decision, or says why it is approximate or missing."""

from __future__ import annotations

import asyncio
import json
from types import SimpleNamespace
from typing import Any

from hypothesis import given, settings, strategies
import pytest
from swarm_testing.expiries import supported
from swarm_testing.recorded_logs import Logs, reader_of
from swarm_testing.virtual_swarm import policy

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.types import Level, Status, Vote
from swarm_consensus.features.event_log.messages import EvidenceNotification
from swarm_consensus.features.event_log.node.trail import evidence_append
from swarm_consensus.views.decision_log import line_of
from swarm_consensus.views.evidence import search
from swarm_consensus.views.evidence.decisions import explain_decision
from swarm_consensus.views.evidence.explanation import EvidenceQuality, Explanation, Stance
from swarm_consensus.views.evidence.ids import DecisionId, decision_id
from swarm_consensus.views.evidence.lists import decision_lists
from swarm_consensus.views.evidence.objects import explain_object
from swarm_consensus.views.values import DecisionLine, ObjectLine

NOW_S = 1_800_000_000
ROBOTS = ('a', 'b', 'c')
LINE = DecisionLine(
    *(NOW_S * 10**9, 'sign', 'stop', 1, 0.9, 'committed', 'DECIDED', 7, 1, 'a', ROBOTS, 0.1, ''),
    ROBOTS,
)
FUSED = replace(LINE, level='fused', index=0)
POLICY = {'fusion': 'linear', 'confidence': 0.8, 'quorum': 2, 'deadline': 1.0}
CUP = ObjectLine('object_1', 'cup', 0.9, (1.0, 2.0, 0.0), (0, 0, 0), (0, 0, 0), ('a',))


def view_of(*lines: DecisionLine, heard=ROBOTS, objects=()) -> Any:
    robots = [SimpleNamespace(robot=name, heard=name in heard, has_quorum=True) for name in ROBOTS]
    return SimpleNamespace(
        robots=robots, decisions=lines, to_ask=heard[0], subjects=(), objects=objects
    )


def record(line: DecisionLine = LINE, stop: float = 0.9, **changes: Any) -> dict[str, Any]:
    shares = {'stop': stop, 'go': round(1 - stop, 6)}
    names = ('subject', 'revision', 'choice', 'confidence', 'index', 'proposer', 'voters', 'reason')
    fields = {name: getattr(line, name) for name in names} | {
        'level': Level[line.level.upper()],
        'status': Status[line.status],
        'robots': 3,
        'robot': 'a',
        'votes': [{'robot': name, 'weight': 1.0, 'probabilities': shares} for name in ROBOTS],
        'exact': True,
        'policy': {**POLICY, 'gossip': 'exact', 'half_life': 0.0},
    }
    return json.loads(json.dumps(fields | changes))


def message(line: DecisionLine) -> Any:
    stamp = SimpleNamespace(sec=line.time_ns // 10**9, nanosec=line.time_ns % 10**9)
    return SimpleNamespace(**record(line), stamp=stamp, term=1, latency=0.1)


def explained(logs: Logs, line: DecisionLine = LINE, view: Any = None) -> Explanation:
    key = DecisionId.parse(decision_id(line))
    return asyncio.run(explain_decision(reader_of(logs), view or view_of(line), key))


@settings(derandomize=True)
@given(strategies.text())
def test_decision_id_round_trips_any_subject(subject):
    assert DecisionId.parse(decision_id(replace(LINE, subject=subject))).subject == subject


@pytest.mark.parametrize('stamp_s', [NOW_S, 12])
def test_an_old_decision_is_found_by_wall_or_simulated_time(stamp_s):
    line = replace(LINE, time_ns=stamp_s * 10**9)
    later = [(NOW_S + n, record(stop=0.1, index=7 + n, revision=1 + n)) for n in range(1, 700)]
    logs = {
        ('a', 'evidence'): [(NOW_S, record()), (NOW_S, 'no JSON object'), *later],
        ('a', 'decisions'): [(NOW_S, message(line))],
    }
    found = explained(logs, line, view_of())
    assert found.quality is EvidenceQuality.EXACT
    assert found.sentence.endswith('90 % sure: all 3 robots with evidence favoured it.')


def test_sighting_needs_no_quorum_and_robots_at_other_places_do_not_dissent():
    line = replace(LINE, voters=('a', 'b'))
    votes = [
        {'robot': 'a', 'weight': 1.0, 'probabilities': {'go': 0.1, 'stop': 0.9}},
        {'robot': 'b', 'weight': 1.0, 'probabilities': {'go': 0.99, 'stop': 0.01}},
    ]
    sighting = record(line, robots=2, votes=votes)
    sighting['policy'] |= {'fusion': 'any', 'quorum': 3}
    found = explained({('a', 'evidence'): [(NOW_S, sighting)]}, line)
    assert [each.stance for each in found.testimonies] == [Stance.AGREES, Stance.ELSEWHERE]
    assert ('one sure sighting', True) in [(each.demanded, each.met) for each in found.checks]


def test_without_the_proposer_the_evidence_is_approximate():
    logs = {('b', 'evidence'): [(NOW_S, record(robot='b', exact=False))]}
    found = explained(logs, view=view_of(LINE, heard=('b', 'c')))
    assert found.quality is EvidenceQuality.APPROXIMATE and not found.settled
    assert 'as b had heard them' in found.note
    assert 'Only a has the exact ones, but it is not heard.' in found.note


def test_the_record_of_another_decision_is_never_shown():
    found = explained({('a', 'evidence'): [(NOW_S, record(index=6))]})
    assert (found.quality, found.testimonies) == (EvidenceQuality.UNAVAILABLE, ())
    assert found.note == (
        "a: the stream 'evidence' has no matching record. b and c: there is no stream 'evidence'."
    )


def test_evidence_search_is_bounded_and_reports_its_limit(monkeypatch):
    monkeypatch.setattr(search, 'RECORDS_MAX', 100)
    later = [(NOW_S, record(index=8))] * 200
    found = explained({('a', 'evidence'): [(NOW_S, record()), *later]})
    assert 'among the 120 that were searched' in found.note


def test_fused_decision_uses_evidence_from_its_own_incarnation():
    line = replace(FUSED, time_ns=12 * 10**9)
    drifted = replace(line, revision=2, confidence=0.95, time_ns=13 * 10**9)
    rebooted = replace(line, time_ns=50 * 10**9)
    logs = {
        ('a', 'evidence'): [(NOW_S, record(line)), (NOW_S + 5, record(rebooted, stop=0.7))],
        ('a', 'decisions'): [
            (NOW_S + delay_s, message(each))
            for delay_s, each in ((0, line), (1, drifted), (5, rebooted))
        ],
    }
    first, second, third = [explained(logs, each) for each in (line, drifted, rebooted)]
    assert [each.testimonies[0].probability for each in (first, second, third)] == [0.9, 0.9, 0.7]
    assert first.quality is third.quality is EvidenceQuality.EXACT
    assert second.quality is EvidenceQuality.APPROXIMATE and 'of revision 1' in second.note


def test_a_record_of_an_older_release_has_no_policy():
    old = record()
    del old['policy']
    found = explained({('a', 'evidence'): [(NOW_S, old)]})
    assert len(found.testimonies) == 3 and not found.checks
    assert 'older release' in dict(found.facts)['Policy']


def test_guess_names_the_failed_condition_and_a_tie_counts_as_unsure():
    line = replace(LINE, status='LOW_CONFIDENCE', confidence=0.5)
    guess = record(line, stop=0.5, missing=['d'], missing_count=3)
    found = explained({('a', 'evidence'): [(NOW_S, guess)]}, line)
    assert [each.met for each in found.checks] == [False, True, None]
    assert {each.stance for each in found.testimonies} == {Stance.UNSURE}
    assert found.missing == ('No evidence from d and 2 more was counted.',)


def test_undecided_result_shows_its_reason_without_querying_robots():
    line = replace(LINE, revision=0, choice='', status='UNDECIDED', proposer='', reason='too few')
    found = explained({}, line)
    assert found.sentence == 'a, b and c got no answer on sign: too few.'
    assert found.quality is EvidenceQuality.NONE


def test_object_explanation_lists_objections_and_marks_a_stale_record():
    old = {'event': 'appeared', 'id': CUP.id, 'probabilities': {'cup': 0.9}, 'voters': ['a']}
    old |= {'level': 1, 'status': 1, 'position': CUP.place_m}
    report = {'robot': 'a', 'label': 'cup', 'probability': 0.9, 'position': CUP.place_m}
    new = old | {'reports': [report], 'denied_by': ['b'], 'distrusted': {'c': 'it is off'}}

    def explain(fields: Any, *objects: ObjectLine) -> Explanation:
        reader = reader_of({('a', 'objects'): [(NOW_S, fields)]})
        return asyncio.run(explain_object(reader, view_of(objects=objects), CUP.id))

    assert explain(new, CUP).quality is EvidenceQuality.EXACT
    assert explain(new, CUP).missing == (
        'b looked at this place and did not find it.',
        'The map leaves out reports of c: it is off.',
    )
    for now in (replace(CUP, label='jug'), replace(CUP, probability=0.6)):
        assert explain(new, now).quality is EvidenceQuality.APPROXIMATE
    assert explain(new | {'event': 'gone'}).sentence.startswith('object_1 was on the map')
    assert 'older release' in explain(old, CUP).note


def test_decision_list_is_newest_first_and_counts_omitted_rows():
    lines = [replace(LINE, revision=n, choice='Go' if n % 2 else 'stop') for n in range(1, 11)]
    found = decision_lists(view_of(*lines), 'gO sign', 2)['decisions']
    assert [DecisionId.parse(each['id']).revision for each in found['rows']] == [9, 7]
    assert (found['matching'], found['total']) == (5, 10)


def test_a_decision_and_its_expiry_are_told_apart_in_the_event_log():
    expiry = replace(LINE, time_ns=(NOW_S + 5) * 10**9, status='UNDECIDED', choice='', voters=())
    logs = {
        ('a', 'evidence'): [(NOW_S, record())],
        ('a', 'decisions'): [(NOW_S, message(LINE)), (NOW_S + 5, message(expiry))],
    }
    assert explained(logs, LINE, view_of()).title == 'sign: stop'
    assert explained(logs, expiry, view_of()).title == 'sign: no answer'


@pytest.mark.parametrize(('count', 'is_whole'), [(16, True), (17, False)])
def test_a_summarized_belief_claims_nothing_about_its_unlikely_labels(count, is_whole):
    labels = (*map(str, range(count - 1)), 'open')
    decision = supported(proposer='a', voters=('b',), robots=1)
    vote = Vote(robot='b', weight=1.0, log_likelihood=tuple(-0.1 * n for n in range(count)))
    config = SimpleNamespace(robot='a', robots=ROBOTS, policies=(replace(policy(3), name='door'),))
    append = evidence_append(EvidenceNotification(decision, labels, (vote,), True), config, 0)
    logs = {('a', 'evidence'): [(NOW_S, json.loads(append.records[0].data))]}
    found = explained(logs, line_of(decision, NOW_S * 10**9, {'a'}))
    assert (found.quality is EvidenceQuality.EXACT) == is_whole
    assert ('open' in found.testimonies[0].detail) == is_whole


def test_explanation_says_what_correlated_beliefs_are_worth():
    policy = record()['policy'] | {'fusion': 'log_linear', 'correlation': 0.9}
    found = explained({('a', 'evidence'): [(NOW_S, record(policy=policy))]})
    assert ('Correlation', '0.9: 3 beliefs counted as 1.07') in found.facts
