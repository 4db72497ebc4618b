"""
Transfers leadership to a robot that reaches more of the swarm than the leader.

Raft needs a direct link from the leader to each robot: without one, a robot gets no log and cannot
write, even if a third robot hears both. So a leader that gets no replies from robots that the
membership considers alive asks the eligible voters which robots they reach, and transfers
leadership to one that reaches more. Each transfer increases the leader's reach, so the process
terminates.

The survey uses the membership's messages (SWIM's ping-req): the voter pings the other robots and
forwards their replies, which proves that the links work in both directions.

The same survey checks the successors of the other rules (core/log/raft/transfer.py), which must
reach as many robots as the leader.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.raft.quorum import has_quorum
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.log.raft.transfer import Motive
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.protocol.messages import (
    TARGETS_MAX,
    Ack,
    Message,
    Nack,
    PingRequest,
)

# Election timeouts without a reply after which a follower counts as unreachable. Each spans several
# heartbeats, so ordinary packet loss does not trigger it.
SILENT_TIMEOUTS = 3
# A congested channel loses many replies, so a crowded swarm multiplies SILENT_TIMEOUTS by this.
CONGESTED_SILENCE_FACTOR = 4
# Maximum number of survey rounds; on lossy links, few replies arrive per round.
ROUNDS_MAX = 10
# A crowded swarm pings this many robots in each `probe_timeout`. Each ping costs three packets, and
# a full channel silences followers, so a whole round at once would keep it full.
CROWDED_PINGS = 16
# Election timeouts before an unsuccessful survey is repeated; doubles each time.
PAUSE_TIMEOUTS = 8
PAUSE_TIMEOUTS_MAX = 128
# The time for checking which robots a successor reaches.
SUCCESSOR_CHECK_NS = 3 * SECOND
# The membership's own probes have smaller numbers (core/members/protocol/probes.py).
NUMBER_BASE = 1 << 40


@dataclass(slots=True)
class _Survey:
    """
    Survey of which robots each voter can reach.

    :ivar missed: robots that the leader cannot reach; empty if the survey checks a successor.
    :ivar reached: for each surveyed voter, the robots that replied to it.
    :ivar unsent: the rest of the present round, as voters and the robots that they are to ping.
    """

    number: int
    missed: list[str]
    reached: dict[str, dict[str, None]]
    ends_ns: int = 0
    rounds: int = 0
    unsent: deque[tuple[str, tuple[str, ...]]] = field(default_factory=deque)


class _SurveyBackoffs:
    """
    Per-robot exponential backoff between surveys, reset after a long idle period.

    :param least_ns: initial delay.
    :param most_ns: maximum delay.
    """

    def __init__(self, least_ns: int, most_ns: int) -> None:
        self._least_ns = least_ns
        self._most_ns = most_ns
        # (end of the pause, its length) by robot.
        self._pauses: dict[str, tuple[int, int]] = {}

    def has_elapsed(self, robot: str, now_ns: int) -> bool:
        """Return whether the backoff for a robot has elapsed."""
        return robot not in self._pauses or now_ns >= self._pauses[robot][0]

    def begin(self, robot: str, now_ns: int) -> None:
        """Start the next backoff for a robot."""
        until_ns, length_ns = self._pauses.get(robot, (now_ns, 0))
        length_ns = min(2 * length_ns, self._most_ns) if now_ns - until_ns < length_ns else 0
        length_ns = max(length_ns, self._least_ns)
        self._pauses[robot] = now_ns + length_ns, length_ns

    def clear(self) -> None:
        """Reset all backoffs."""
        self._pauses.clear()


class LeaderReachability:
    """Surveys which robots the voters reach, and hands the lead to a successor that passes."""

    def __init__(self, core: Core) -> None:
        config = core.config
        self._robot = config.robot
        self._timeout_ns = config.election_ticks * config.tick_ns
        self._silent_ticks = SILENT_TIMEOUTS * config.election_ticks
        self._round_ns = config.probe_timeout_ns
        self._raft = core.raft
        self._members = core.members
        self._sender = core.sender
        # The first probe number differs between boots, so that earlier replies are ignored.
        self._number = NUMBER_BASE + core.boot.nonce % NUMBER_BASE
        self._leads = False
        self._now_ns = 0
        self._survey: _Survey | None = None
        pauses_ns = PAUSE_TIMEOUTS * self._timeout_ns, PAUSE_TIMEOUTS_MAX * self._timeout_ns
        self._unreachable_backoffs = _SurveyBackoffs(*pauses_ns)
        self._successor_backoffs = _SurveyBackoffs(*pauses_ns)
        # A successor found to reach as many robots as this one, and when.
        self._verified_successor = ('', 0)
        core.raft.host.may_succeed = self._may_succeed

    def step(self, now_ns: int, outputs: list[Output]) -> None:
        """Run the survey and transfer leadership if warranted; call on every tick."""
        self._now_ns = now_ns
        if self._raft.role is not Role.LEADER:
            if self._leads:
                self._leads = False
                self._survey = None
                self._verified_successor = ('', 0)
                self._unreachable_backoffs.clear()
                self._successor_backoffs.clear()
            return
        self._leads = True
        if self._survey is None:
            self._survey_if_needed()
        elif now_ns >= self._survey.ends_ns:
            self._evaluate_survey(self._survey, outputs)

    def receive(self, sender: str, message: Message) -> bool:
        """Process a reply and return whether it belongs to a survey."""
        if not isinstance(message, (Ack, Nack)) or message.number < NUMBER_BASE:
            return False
        survey = self._survey
        if survey is not None and message.number == survey.number and isinstance(message, Ack):
            reached = survey.reached.get(sender)
            if reached is not None and message.robot in self._raft.tracker.names:
                reached[message.robot] = None
        return True

    def hand_over(
        self, successor: str, notice: Notice, waited_ns: int, outputs: list[Output]
    ) -> str | None:
        """
        Transfer the lead once the successor has passed the survey; repeat this on every tick.

        :returns: None during the survey; then why the successor has failed, or ''.
        """
        if not self._may_succeed(successor):
            return None if waited_ns < SUCCESSOR_CHECK_NS else f'{successor} reaches fewer robots'
        if not self._raft.transfer.active:
            outputs.append(notice)
            self._raft.transfer.request(successor)
        return ''

    # -- surveys -----------------------------------------------------------------------------------

    def _unreachable_followers(self) -> list[str]:
        """Return the live robots that do not reply to this leader."""
        silent_ticks = self._silent_ticks
        if self._sender.channel.hides_peers(self._now_ns):
            silent_ticks *= CONGESTED_SILENCE_FACTOR
        silent = self._raft.tracker.silent_followers(silent_ticks)
        alive = self._members.alive(self._now_ns) if silent else ()
        return [robot for robot in silent if robot in alive]

    def _survey_if_needed(self) -> None:
        missed = self._unreachable_followers()
        if not any(self._unreachable_backoffs.has_elapsed(robot, self._now_ns) for robot in missed):
            return
        ranked = self._raft.transfer.rank_successors(Motive.REACH)
        voters = [voter for voter in ranked if voter not in missed]
        if voters:
            for robot in missed:
                self._unreachable_backoffs.begin(robot, self._now_ns)
            self._start_survey(missed, voters)

    def _may_succeed(self, successor: str) -> bool:
        """Return whether a successor is known to reach as many robots; if not, survey it."""
        robot, found_ns = self._verified_successor
        if successor == robot and self._now_ns - found_ns < self._timeout_ns:
            return True
        if self._survey is None and self._successor_backoffs.has_elapsed(successor, self._now_ns):
            self._successor_backoffs.begin(successor, self._now_ns)
            self._start_survey([], [successor])
        return False

    def _start_survey(self, missed: list[str], voters: list[str]) -> None:
        self._number += 1
        self._survey = _Survey(self._number, missed, {voter: {} for voter in voters})
        self._send_ping_requests(self._survey)

    def _send_ping_requests(self, survey: _Survey) -> None:
        """Send the requests of a round; a crowded swarm gets only the next of them."""
        survey.ends_ns = self._now_ns + self._round_ns
        is_crowded = self._sender.overlay.is_crowded
        if not survey.unsent:
            self._plan_round(survey, CROWDED_PINGS if is_crowded else TARGETS_MAX)
        pings = 0
        while survey.unsent and not (is_crowded and pings >= CROWDED_PINGS):
            voter, names = survey.unsent.popleft()
            self._sender.offer(PingRequest(survey.number, names), (voter,))
            pings += len(names)

    def _plan_round(self, survey: _Survey, names_max: int) -> None:
        """Have each voter ping the robots it has not reached, starting with the missed ones."""
        survey.rounds += 1
        for voter, reached in survey.reached.items():
            wanted = self._raft.tracker.names if reached or not survey.missed else survey.missed
            names = [name for name in wanted if name != voter and name not in reached]
            for first in range(0, len(names), names_max):
                survey.unsent.append((voter, tuple(names[first : first + names_max])))

    def _evaluate_survey(self, survey: _Survey, outputs: list[Output]) -> None:
        """Evaluate the replies, or ask again for the missing ones."""
        raft = self._raft
        missed = [robot for robot in self._unreachable_followers() if robot in survey.missed]
        heard = len(raft.tracker.names) - len(raft.tracker.silent_followers(self._silent_ticks))
        best = self._best_connected_voter(survey, heard + 1 if survey.missed else heard)
        is_exhausted = survey.rounds == ROUNDS_MAX and not survey.unsent
        if (survey.missed and not missed) or (not best and is_exhausted):
            self._survey = None
        elif not best:
            self._send_ping_requests(survey)
        else:
            self._survey = None
            if not survey.missed:
                self._verified_successor = best, self._now_ns
            elif not raft.transfer.active:
                gained = ', '.join(robot for robot in missed if robot in survey.reached[best])
                outputs.append(
                    Notice(f'transferring leadership to {best}: it also reaches {gained}')
                )
                raft.transfer.request(best)

    def _best_connected_voter(self, survey: _Survey, least: int) -> str:
        """Return the voter that reaches the most robots (at least `least`, counting us), or ''."""
        membership = self._raft.membership
        best = ''
        for voter, reached in survey.reached.items():
            # The voter replied, so it also reaches this robot.
            if len(reached) + 1 >= least and has_quorum(membership, {voter, self._robot, *reached}):
                best = voter
                least = len(reached) + 2
        return best
