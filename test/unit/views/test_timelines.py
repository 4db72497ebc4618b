"""What an observer of real runtimes shows through a change, an outage and a withdrawal."""

import asyncio
import json

import pytest
from swarm_testing.deciding_swarm import DecidingSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecisionMade
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.features.event_log.messages import EvidenceNotification, TrailRequest
from swarm_consensus.features.event_log.node.trail import evidence_append
from swarm_consensus.views import timelines
from swarm_consensus.views.evidence.current_answers import current_answers
from swarm_consensus.views.evidence.decisions import explain_line
from swarm_consensus.views.evidence.ids import DecisionId, decision_id
from swarm_consensus.views.evidence.lists import decision_lists
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.timelines import SpanRecorder, SpanState, spans_in_window

from .test_evidence import reader_of

# The robots' clocks are ahead of the observer's.
AHEAD_NS = 1_800_000_000 * SECOND
GO, STOP, WEAK_STOP = (0.0, -7.0), (-7.0, 0.0), (-3.0, 0.0)


class Watched:
    """A swarm and its observer, which never reads an answer, and so has only the messages."""

    def __init__(self, policy=''):
        self.swarm = DecidingSwarm(policy)
        self.picture = Picture()
        self.logs = {}
        self.swarm.listen(self._hear)
        for robot in self.swarm.robots:
            self.swarm.put(robot, TrailRequest())
        self.run(3)

    def _hear(self, now_ns, robot, output):
        stamp_ns = now_ns + AHEAD_NS
        if isinstance(output, StatusReport):
            self.picture.tell_status(output.status, now_ns, stamp_ns)
        elif isinstance(output, DecisionMade):
            live = self.picture.live_message(robot, stamp_ns, now_ns)
            self.picture.tell_decision(robot, output.decision, stamp_ns, live)
        elif isinstance(output, EvidenceNotification):
            (record,) = evidence_append(output, self.swarm.world.config(robot), stamp_ns).records
            log = self.logs.setdefault((robot, 'evidence'), [])
            log.append((stamp_ns / SECOND, json.loads(record.data)))

    def run(self, seconds, belief=None):
        for _ in range(round(4 * seconds)):
            for robot in self.swarm.robots if belief else ():
                self.swarm.put(robot, BeliefSeen('sign', 0, belief, 0))
                self.picture.tell_belief(robot, 'sign', ('go', 'stop'), 0, belief, self.now_ns)
            self.swarm.run(0.25)
            self.picture.record_answers(self.now_ns)

    @property
    def now_ns(self):
        return self.swarm.world.now_ns

    def card(self):
        return current_answers(self.picture.look(self.now_ns), 1)['subjects'][0]

    def why(self, key, line):
        return asyncio.run(explain_line(reader_of(self.logs), self.swarm.robots, key, line))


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
