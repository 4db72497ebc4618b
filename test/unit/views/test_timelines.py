"""What an observer of real runtimes shows through a change, an outage and a withdrawal."""

import pytest
from swarm_testing.watched_swarm import GO, STOP, WEAK_STOP, Watched

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.views import timelines
from swarm_consensus.views.evidence.ids import DecisionId, decision_id
from swarm_consensus.views.evidence.lists import decision_lists
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.timelines import SpanRecorder, SpanState, spans_in_window


@pytest.mark.parametrize('level', ['fused', 'agreed', 'committed'])
def test_new_answer_is_current_at_once(level):
    watched = Watched(f'level: {level}')
    for belief, label in [(GO, 'go'), (STOP, 'stop'), (GO, 'go')]:
        for _ in range(8):
            watched.run(0.25, belief)
            assert not watched.card()['doubt'] or watched.card()['expired']
        assert watched.card()['choice'] == label
    spans = watched.card()['timelines']['answer']
    assert [text for _, state, text in spans if state == 'known'] == ['go', 'stop', 'go']
    assert 'outage' not in [state for _, state, _ in spans]


def test_first_status_gives_no_time_for_a_message_since_it_may_be_latched():
    watched = Watched()
    status = next(x.status for x in watched.swarm.outputs if isinstance(x, StatusReport))
    picture = Picture()
    picture.tell_status(status, 0, 100 * SECOND)
    assert picture.live_message(status.robot, 100 * SECOND, 0) is None
    picture.tell_status(status, SECOND, 500 * SECOND)
    assert picture.live_message(status.robot, 100 * SECOND, SECOND) is None
    assert picture.live_message(status.robot, 500 * SECOND, SECOND).published_ns == SECOND


def test_outage_stays_visible_and_the_returned_answer_has_its_own_evidence():
    watched = Watched()
    watched.run(2, STOP)
    watched.run(8)
    watched.run(2, WEAK_STOP)
    lines = watched.card()['timelines']
    assert [span[1:] for span in lines['answer']] == [
        *(('known', 'stop'), ('withdrawn', ''), ('known', 'stop'))
    ]
    for robot in lines['robots']:
        assert robot['spans'] == [
            *((12.0, 'known', 'stop'), (10.25, 'outage', 'no report'), (2.0, 'known', 'stop'))
        ]
    view = watched.picture.look(watched.now_ns)
    returned, expiry, first = decision_lists(view, '', 10)['decisions']['rows']
    assert expiry['expired'] and returned['reason'] == 'in force again'
    assert watched.card()['id'] == returned['id'] != first['id']

    original, _, again = view.decisions
    sure = {}
    for name, key, line in [
        ('first', DecisionId.parse(decision_id(original)), original),
        ('again', DecisionId.parse(decision_id(again)), again),
        ('present', DecisionId(0, original.proposer, 'committed', 1, 'sign'), original),
    ]:
        (sure[name],) = {round(each.probability, 2) for each in watched.why(key, line).testimonies}
    assert sure == {'first': 1.0, 'again': 0.95, 'present': 0.95}


def test_fused_answer_is_recorded_again_after_an_outage():
    watched = Watched('level: fused')
    watched.run(2, STOP)
    watched.run(8)
    watched.run(2, WEAK_STOP)
    for log in watched.logs.values():
        assert {round(vote['probabilities']['stop'], 2) for vote in log[-1][1]['votes']} == {0.95}


def test_line_is_bounded_and_begins_at_the_window():
    recorder = SpanRecorder(silence_ns=1000 * SECOND)
    for number in range(1000):
        recorder.add(SpanState.KNOWN, str(number), number)
    assert len(recorder.look('', 1000).spans) == timelines.SPANS_MAX
    assert spans_in_window(recorder.look('', 900 * SECOND)) == [(300.0, 'known', '999')]
