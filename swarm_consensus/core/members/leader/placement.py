"""
Moves the lead away from a robot that is slow to reach a majority (docs/committed.md#who-leads).

The links measure their round trips anyway. If those of the leader are long, it starts a *survey*:
for ten seconds, each voter pings the others, and reports its time to a majority. All measure at
the same time and in the same way, so a channel that is slow for all moves nothing.

The lead does not swing, because a successor must be much faster, and because a robot that is slow
as soon as it has won a survey keeps the lead: the load is the cause. Which voters may succeed is
decided in core/log/raft/transfer.py.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import SLOW_LEADER
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.log.raft.transfer import Motive
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.leader.reach import LeaderReachability
from swarm_consensus.core.members.leader.round_trips import ROUND_NS, SURVEY_NS, MajorityRoundTrips
from swarm_consensus.core.members.messages import LeaderChosen, VoterPing, VoterPong
from swarm_consensus.core.radio.guard import Receipt

CHECK_NS = SECOND
# A survey starts if the round trip to a majority is this long at so many checks in a row.
SLOW_NS = 30 * MILLISECOND
SLOW_CHECKS = 3
# A successor must be faster by this factor. On a busy channel, equal radios differ by up to 2.5.
GAIN_FACTOR = 3
# The pause after a survey doubles while the leader stays as slow as it was.
PAUSE_NS_MIN = 5 * SECOND
PAUSE_NS_MAX = 160 * SECOND
# A voter keeps measuring for this long after the leader's last ping.
ASKED_NS = SECOND
# The leader forgets its surveys once its links have been fast for this long.
RECOVERED_NS = 15 * SECOND
# A survey that starts this soon after the previous leader's measures the load of leading.
TRIAL_NS = 15 * SECOND
# A leader that commits more is delayed by its own work.
BUSY_ENTRIES_PER_S = 200
NUMBER_RANGE = 1 << 30


@dataclass(slots=True)
class _Survey:
    """
    A survey in progress.

    :ivar commit_index: that of its start.
    :ivar reported_ns: each voter's newest result.
    """

    began_ns: int
    commit_index: int
    reported_ns: dict[str, int] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class _FasterVoter:
    """A voter that a survey has found to be much faster than the leader."""

    robot: str
    round_trip_ns: int
    leader_round_trip_ns: int
    found_ns: int

    def __str__(self) -> str:
        leader_ms = self.leader_round_trip_ns // MILLISECOND
        voter_ms = -(-self.round_trip_ns // MILLISECOND)
        return f'needs {leader_ms} ms to reach a majority, and {self.robot} {voter_ms} ms'


@dataclass(slots=True)
class _Tenure:
    """
    The state of a leader in one term.

    :ivar is_chosen: whether a person has asked for this leader.
    :ivar slow_ns: when the links were last slow; `slow_checks` counts such checks in a row.
    :ivar surveyed_round_trip_ns: the links' longest round trip at the start of a survey.
    :ivar loaded_round_trip_ns: the round trip that the load of leading explains.
    :ivar successor: the voter whose reach is being checked.
    :ivar finding: why this robot leads although it is slow.
    """

    term: int
    is_chosen: bool = False
    check_ns: int = 0
    slow_ns: int = 0
    slow_checks: int = 0
    survey: _Survey | None = None
    survey_ended_ns: int | None = None
    pause_ns: Backoff[int] = field(default_factory=lambda: Backoff(PAUSE_NS_MIN, PAUSE_NS_MAX))
    surveyed_round_trip_ns: int = 0
    loaded_round_trip_ns: int = 0
    successor: _FasterVoter | None = None
    finding: Finding | None = None


class LeaderPlacement(Feature):
    """Runs the leader's surveys, and takes part in them as a voter."""

    messages = (VoterPing, VoterPong, LeaderChosen)

    def __init__(self, core: Core, reach: LeaderReachability) -> None:
        self._reach = reach
        self._core = core
        self._raft = core.raft
        self._robot = core.config.robot
        self._round_trips = MajorityRoundTrips(self._robot, core.boot.nonce % NUMBER_RANGE)
        # When another leader's survey last reached this robot.
        self._surveyed_ns: int | None = None
        # The time of this robot's next round; None unless it takes part in a survey. A voter has
        # its own timer: the leader's pings arrive when the channel is free, which would flatter it.
        self._round_ns: int | None = None
        self._random = core.random_for('placement')
        self._tenure: _Tenure | None = None

    def _current_tenure(self) -> _Tenure | None:
        """Return this robot's state as the leader, which is new in each term; else None."""
        raft = self._raft
        if raft.leader != self._robot:
            self._tenure = None
        elif self._tenure is None or self._tenure.term != raft.term:
            self._tenure = _Tenure(raft.term)
        return self._tenure

    # -- messages ----------------------------------------------------------------------------------

    def receive(
        self,
        receipt: Receipt[object],
        message: VoterPing | VoterPong | LeaderChosen,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Answer a ping, or record a pong or a choice."""
        sender = receipt.sender
        if isinstance(message, LeaderChosen):
            self.on_chosen()
        elif isinstance(message, VoterPing):
            result_ns = self._round_trips.result_ns(now_ns)
            result_us = None if result_ns is None else result_ns // 1000
            self._core.sender.offer(VoterPong(message.number, result_us), (sender,))
            if sender == self._raft.leader:
                self._surveyed_ns = now_ns
                if self._round_ns is None:
                    self._round_ns = now_ns + self._random.randrange(ROUND_NS)
        elif sender in self._raft.membership.voters:
            self._round_trips.on_answer(sender, message.number, self._raft.membership, now_ns)
            survey = self._tenure.survey if self._tenure else None
            if survey is not None and message.majority_us is not None:
                survey.reported_ns[sender] = message.majority_us * 1000

    def on_chosen(self) -> None:
        """Keep the lead for this term, because a person has asked for it."""
        if (tenure := self._current_tenure()) is not None:
            tenure.is_chosen = True
            tenure.successor = None

    def _ping_voters(self, now_ns: int) -> None:
        self._round_ns = now_ns + ROUND_NS
        others = tuple(voter for voter in self._raft.membership.voters if voter != self._robot)
        if others:
            self._core.sender.offer(VoterPing(self._round_trips.begin_round(now_ns)), others)

    # -- surveys -----------------------------------------------------------------------------------

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Take part in a survey. As the leader, also watch the links, evaluate, and hand over."""
        tenure = self._current_tenure()
        if self._round_ns is not None and now_ns >= self._round_ns:
            is_asked = self._surveyed_ns is not None and now_ns - self._surveyed_ns < ASKED_NS
            if is_asked or (tenure and tenure.survey):
                self._ping_voters(now_ns)
            else:
                self._round_ns = None
        if tenure is None:
            return
        if tenure.successor is not None:
            self._hand_over(tenure, tenure.successor, now_ns, outputs)
        elif tenure.survey is not None:
            if now_ns - tenure.survey.began_ns >= SURVEY_NS:
                self._end_survey(tenure, tenure.survey, now_ns)
        elif now_ns >= tenure.check_ns:
            tenure.check_ns = now_ns + CHECK_NS
            self._check_links(tenure, now_ns)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the ticks until the next round; the beat is frequent enough otherwise."""
        if self._round_ns is None:
            return NEVER
        return ticks_until(self._round_ns, now_ns, self._core.config.tick_ns)

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Name this robot if it leads although it is slow."""
        tenure = self._current_tenure()
        if tenure is not None and tenure.finding is not None:
            yield tenure.finding

    def _check_links(self, tenure: _Tenure, now_ns: int) -> None:
        """Start a survey if the links to a majority are slow."""
        round_trip_ns = self._link_round_trip_ns(now_ns)
        if round_trip_ns < SLOW_NS:
            tenure.slow_checks = 0
            if tenure.survey_ended_ns is not None and now_ns - tenure.slow_ns >= RECOVERED_NS:
                self._tenure = _Tenure(tenure.term, is_chosen=tenure.is_chosen)
            return
        tenure.slow_ns = now_ns
        tenure.slow_checks += 1
        if tenure.slow_checks < SLOW_CHECKS:
            return
        if tenure.survey_ended_ns is not None:
            if round_trip_ns >= GAIN_FACTOR * tenure.surveyed_round_trip_ns:
                tenure.pause_ns.reset()
            if now_ns - tenure.survey_ended_ns < tenure.pause_ns.delay:
                return
            tenure.pause_ns.double()
        tenure.surveyed_round_trip_ns = max(tenure.surveyed_round_trip_ns, round_trip_ns)
        tenure.survey = _Survey(now_ns, self._raft.commit_index)
        self._ping_voters(now_ns)

    def _link_round_trip_ns(self, now_ns: int) -> int:
        """Return the smoothed round trip to a majority; 0 if no other voter could be faster."""
        voters = self._raft.membership.voters
        alive = self._core.members.alive(now_ns)
        meter = self._core.sender.links.meter
        others = [voter for voter in voters if voter != self._robot and voter in alive]
        needed = majority(len(voters)) - 1
        # If the majority needs every live voter, it waits for this robot whoever leads.
        if not 0 < needed < len(others):
            return 0
        return sorted(meter(voter).round_trip_ns or 0 for voter in others)[needed - 1]

    def _end_survey(self, tenure: _Tenure, survey: _Survey, now_ns: int) -> None:
        tenure.survey = None
        tenure.survey_ended_ns = now_ns
        tenure.slow_ns = now_ns
        tenure.finding = None
        entries = self._raft.commit_index - survey.commit_index
        is_busy = entries * SECOND > BUSY_ENTRIES_PER_S * SURVEY_NS
        own_ns = self._round_trips.result_ns(now_ns)
        if own_ns is not None and own_ns >= SLOW_NS and not is_busy:
            self._evaluate(tenure, survey, own_ns, now_ns)

    def _evaluate(self, tenure: _Tenure, survey: _Survey, own_ns: int, now_ns: int) -> None:
        """Choose a successor, or say why the fastest voter cannot be one."""
        if self._surveyed_ns is not None and survey.began_ns - self._surveyed_ns < TRIAL_NS:
            tenure.loaded_round_trip_ns = own_ns
        limit_ns = own_ns // GAIN_FACTOR
        objections = self._raft.transfer.rank_successors(Motive.SPEED)
        faster = [
            _FasterVoter(voter, time_ns, leader_round_trip_ns=own_ns, found_ns=now_ns)
            for voter, time_ns in sorted(survey.reported_ns.items(), key=lambda item: item[::-1])
            if time_ns <= limit_ns and voter in objections
        ]
        if not faster:
            return
        successor = next((voter for voter in faster if not objections[voter.robot]), None)
        if tenure.is_chosen:
            reason = 'a person chose it'
        elif not self._core.config.move_slow_leader:
            reason = '`move_slow_leader` is false'
        elif successor is None:
            reason = objections[faster[0].robot]
        elif own_ns < GAIN_FACTOR * tenure.loaded_round_trip_ns:
            reason = 'it was fast before it led, so the load may be the cause'
        else:
            tenure.successor = successor
            return
        tenure.finding = self._finding(faster[0], reason)

    def _hand_over(
        self, tenure: _Tenure, successor: _FasterVoter, now_ns: int, outputs: list[Output]
    ) -> None:
        notice = Notice(f'transferring leadership: this robot {successor}')
        waited_ns = now_ns - successor.found_ns
        objection = self._reach.hand_over(successor.robot, notice, waited_ns, outputs)
        if objection is not None:
            tenure.successor = None
        if objection:
            tenure.finding = self._finding(successor, objection)

    def _finding(self, voter: _FasterVoter, reason: str) -> Finding:
        robot = voter.robot
        return SLOW_LEADER.finding(
            f'the leader {self._robot} {voter}; it keeps the lead because {reason}',
            f'improve the radio of {self._robot}, or run `swarm transfer {robot}`',
            about=self._robot,
        )
