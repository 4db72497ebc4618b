"""Real runtimes in virtual time, and the picture that an observer makes of their messages."""

import asyncio
import json

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.answers.present_answers import AnswersRepeated, RepeatAnswers
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecisionMade
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.features.event_log.messages import EvidenceNotification, TrailRequest
from swarm_consensus.features.event_log.node.trail import evidence_append
from swarm_consensus.views.evidence.current_answers import current_answers
from swarm_consensus.views.evidence.decisions import explain_line
from swarm_consensus.views.picture import Picture
from swarm_testing.deciding_swarm import DecidingSwarm
from swarm_testing.recorded_logs import reader_of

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

    def list_answers(self, robot):
        """Pass on what a new subscriber of a robot's `answers` gets."""
        self.swarm.outputs.clear()
        self.swarm.put(robot, RepeatAnswers(has_new_subscriber=True))
        self.run(0.5)
        for repeat in self.swarm.outputs:
            for answer in repeat.answers if isinstance(repeat, AnswersRepeated) else ():
                self.picture.tell_listed_answer(robot, answer.decision)

    def card(self):
        return current_answers(self.picture.look(self.now_ns), 1)['subjects'][0]

    def why(self, key, line):
        return asyncio.run(explain_line(reader_of(self.logs), self.swarm.robots, key, line))
