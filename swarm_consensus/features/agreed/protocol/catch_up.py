"""
Catching up on the epochs that were settled while a robot was absent.

The robot requests each subject's current epoch, page by page, and then the outcomes of the subjects
in which it is behind. It accepts an outcome that f + 1 robots report, since at least one of them is
honest.

A robot that lost its state (its disk is new) counts as faulty in all instances that were in
progress. It requests every robot's epochs and stays silent until n - f have responded. It then
stays silent only in the epochs they named, and takes part in newer ones.

Any robot may falsely claim that this one is behind. Each robot's claims are therefore limited to a
quota, each claim is queried only a few times, and claims have no other effect.
"""

from __future__ import annotations

from collections import Counter

from swarm_consensus.core.base.values import value
from swarm_consensus.features.agreed.protocol.broadcast import digest
from swarm_consensus.features.agreed.protocol.census import SHARDS, census_of, is_census
from swarm_consensus.features.agreed.protocol.config import BACKOFF_MAX, AgreementConfig
from swarm_consensus.features.agreed.protocol.messages import (
    PAGE_ROWS_MAX,
    EpochsPage,
    EpochsWanted,
    OutcomeNotification,
    OutcomeWanted,
)
from swarm_consensus.features.agreed.protocol.responder import Post
from swarm_consensus.features.agreed.protocol.subject import SubjectTable

# Maximum subjects queried per tick, and queries per subject: a faulty robot may name nonexistent
# ones.
ASKED_A_TICK_MAX = 16
ASKED_TIMES_MAX = 8
# Maximum open claims per robot; its next page of epochs is requested only if the whole page
# fits.
CLAIMS_MAX = 2 * PAGE_ROWS_MAX
# Maximum size of the unconfirmed outcomes from one robot.
TOLD_BYTES_MAX = 1 << 20
# Number of page requests to one robot before another is tried.
PAGE_REQUESTS_MAX = 4


class _WantedOutcome:
    """A subject in which a peer claims, perhaps falsely, that this robot is behind."""

    __slots__ = ('claimed_by', 'due', 'epoch', 'heard', 'times', 'reports')

    def __init__(self, claimed_by: int, epoch: int, due: int) -> None:
        self.claimed_by = claimed_by
        self.epoch = epoch
        self.due = due
        self.heard = 1 << claimed_by
        self.times = 0
        self.reports: dict[int, OutcomeNotification] = {}

    def record_claim(self, peer: int, epoch: int, due: int) -> None:
        """Record a robot's claim."""
        self.epoch = max(self.epoch, epoch)
        if not self.heard >> peer & 1:
            self.heard |= 1 << peer
            self.reset_retries(due)

    def reset_retries(self, due: int) -> None:
        """Reset the retries; this happens once per robot that claims or reports the subject."""
        self.due = min(self.due, due)
        self.times = 0


class _EpochsRequest:
    """A robot that was asked for its epochs."""

    __slots__ = ('after', 'due', 'named', 'times')

    def __init__(self, now: int) -> None:
        self.after = ''
        self.named = 0
        self.due = now
        self.times = 0


@value
class ConfirmedOutcome:
    """
    An outcome confirmed by f + 1 robots.

    :param outcome: outcome of the epoch.
    :param recent: (epoch, outcome hash) of this epoch and some earlier ones, oldest first.
    """

    epoch: int
    outcome: bytes
    recent: tuple[tuple[int, bytes], ...]


class CatchUp:
    """
    One robot's catch-up state.

    :param subjects: local state of each subject.
    :param post: sends a message.
    :ivar listening: whether this robot is still completely silent.
    """

    def __init__(
        self,
        config: AgreementConfig,
        robots: tuple[str, ...],
        me: int,
        subjects: SubjectTable,
        post: Post,
    ) -> None:
        self._config = config
        self._thresholds = config.thresholds
        self._robots = robots
        self._me = me
        self._others = tuple(peer for peer in range(len(robots)) if peer != me)
        self._subjects = subjects
        self._post = post
        self._wanted: dict[str, _WantedOutcome] = {}
        self._claims: Counter[int] = Counter()
        self._report_bytes: Counter[int] = Counter()
        self._asked: dict[int, _EpochsRequest] = {}
        self._next = me
        self._answered: set[int] = set()
        # Last epoch, by subject, in which a robot that lost its state stays silent.
        self._silent_to: dict[str, int] = {}
        self.listening = config.lost and bool(self._others)

    @property
    def is_idle(self) -> bool:
        """Whether no timer-driven work is pending."""
        return not self._wanted and not self._asked

    def must_stay_silent(self, subject: str, epoch: int) -> bool:
        """Return whether this robot may have voted in an epoch before losing its state."""
        if self._silent_to and (census := census_of(subject)) in self._silent_to:
            # The pages omit forgotten subjects; only the census tells which epochs those used.
            if self._subjects.settled_epoch(census) < self._silent_to[census]:
                return True
        return self.listening or epoch <= self._silent_to.get(subject, 0)

    @property
    def is_recovering(self) -> bool:
        """Whether this robot must still stay silent in any epoch."""
        if self.listening:
            return True
        for name, epoch in tuple(self._silent_to.items()):
            if self._subjects.settled_epoch(name) >= epoch:
                del self._silent_to[name]
        return bool(self._silent_to)

    # -- epochs ---------------------------------------------------------------------------------

    def request_settled_epochs(self, now: int) -> None:
        """Request the epochs from f + 1 robots, or from all if this one lost its state."""
        self._answered.clear()
        wanted = len(self._others) if self.listening else self._thresholds.one_honest
        for _ in range(min(wanted, len(self._others))):
            self._ask_next_peer(now)

    def _ask_next_peer(self, now: int) -> None:
        for _ in self._others:
            self._next = (self._next + 1) % len(self._robots)
            if self._next in self._others and self._next not in self._asked:
                self._asked[self._next] = _EpochsRequest(now)
                return

    def on_epochs_page(self, peer: int, page: EpochsPage, now: int) -> None:
        """Process a requested page of a robot's epochs."""
        asked = self._asked.get(peer)
        if asked is None or page.after != asked.after:
            return
        asked.named += len(page.epochs)
        if asked.named > self._config.subjects_max + SHARDS * len(self._config.roots):
            # No honest robot has this many subjects, and paging might never finish. Discard the
            # response.
            del self._asked[peer]
            return
        for name, settled, newest in page.epochs:
            if settled > self._subjects.settled_epoch(name):
                self._want_outcome(peer, name, settled, now)
            if self.listening:
                # A faulty robot can keep this one silent in a subject, but cannot make it
                # contradict itself: having lost its disk, it counts as faulty in the instances that
                # were in progress.
                epoch = max(settled, newest, self._silent_to.get(name, 0))
                self._silent_to[name] = epoch
                if newest > settled:
                    # The peers will settle this epoch without this robot, and none will send a
                    # claim.
                    self._want_outcome(self._me, name, newest, now + self._config.resend_ticks)
        if page.more and page.epochs and page.epochs[-1][0] > asked.after:
            asked.after = page.epochs[-1][0]
            asked.due = now
            asked.times = 0
            return
        del self._asked[peer]
        self._answered.add(peer)
        if self.listening and len(self._answered) >= self._thresholds.responsive:
            self.listening = False

    # -- outcomes -------------------------------------------------------------------------------

    def on_peer_ahead(self, peer: int, name: str, epoch: int, now: int) -> None:
        """Record a robot's claim that an epoch is settled that is not settled here."""
        # Delay the query, since the epoch may be about to settle here too.
        self._want_outcome(peer, name, epoch, now + self._config.resend_ticks)

    def _want_outcome(self, peer: int, name: str, epoch: int, due: int) -> None:
        wanted = self._wanted.get(name)
        if wanted is not None:
            wanted.record_claim(peer, epoch, due)
        elif self._claims[peer] < CLAIMS_MAX:
            self._claims[peer] += 1
            self._wanted[name] = _WantedOutcome(peer, epoch, due)

    def _cancel_request(self, name: str) -> None:
        wanted = self._wanted.pop(name)
        self._claims[wanted.claimed_by] -= 1
        self._drop_reports(wanted)

    def _drop_reports(self, wanted: _WantedOutcome) -> None:
        for peer, report in wanted.reports.items():
            self._report_bytes[peer] -= len(report.outcome)
        wanted.reports.clear()

    def on_outcome(
        self, peer: int, report: OutcomeNotification, now: int
    ) -> ConfirmedOutcome | None:
        """
        Process another robot's report of a subject's outcome.

        :returns: a confirmed outcome newer than ours, or None if there is none yet.
        """
        name = report.subject
        settled = self._subjects.settled_epoch(name)
        if not report.recent or report.recent[-1][0] <= settled:
            return None
        if digest(report.outcome) != report.recent[-1][1]:
            return None
        if self._subjects.get(name) is not None or is_census(name):
            self.on_peer_ahead(peer, name, report.recent[-1][0], now)
        wanted = self._wanted.get(name)
        if wanted is None:
            return None
        first = peer not in wanted.reports
        if not self._store_report(wanted, peer, report):
            return None
        if first:
            wanted.reset_retries(now + self._config.resend_ticks)
        said: dict[tuple[int, bytes], set[int]] = {}
        for robot, peer_report in wanted.reports.items():
            for epoch, outcome in peer_report.recent:
                said.setdefault((epoch, outcome), set()).add(robot)
        certain = [key for key, by in said.items() if len(by) >= self._thresholds.one_honest]
        new = sorted((epoch, hashed) for epoch, hashed in certain if epoch > settled)
        # The newest confirmed epoch is some robot's latest, so its report has the full outcome.
        for count in range(len(new), 0, -1):
            epoch = new[count - 1][0]
            for peer_report in wanted.reports.values():
                if peer_report.recent[-1] == new[count - 1]:
                    confirmed = ConfirmedOutcome(epoch, peer_report.outcome, tuple(new[:count]))
                    if epoch >= wanted.epoch:
                        self._cancel_request(name)
                    else:
                        self._drop_reports(wanted)
                    return confirmed
        return None

    def _store_report(self, wanted: _WantedOutcome, peer: int, report: OutcomeNotification) -> bool:
        """Store a robot's report; return False if that would exceed its quota."""
        before = wanted.reports.get(peer)
        spared = 0 if before is None else len(before.outcome)
        total = self._report_bytes[peer] - spared + len(report.outcome)
        if total > max(TOLD_BYTES_MAX, self._config.outcome_bytes_max):
            return False
        self._report_bytes[peer] = total
        wanted.reports[peer] = report
        return True

    # -- time -----------------------------------------------------------------------------------

    def tick(self, now: int) -> None:
        """Retry the unanswered requests."""
        for peer, asked in tuple(self._asked.items()):
            if now < asked.due or self._claims[peer] + PAGE_ROWS_MAX > CLAIMS_MAX:
                continue
            if asked.times >= PAGE_REQUESTS_MAX and not self.listening:
                del self._asked[peer]
                if len(self._answered) + len(self._asked) < self._thresholds.one_honest:
                    self._ask_next_peer(now)
                continue
            asked.due = now + self._backoff_ticks(asked.times)
            asked.times += 1
            self._post((self._robots[peer],), EpochsWanted(asked.after))
        count = 0
        for name, wanted in tuple(self._wanted.items()):
            if now < wanted.due:
                continue
            settled = self._subjects.settled_epoch(name)
            if wanted.times >= ASKED_TIMES_MAX or settled >= wanted.epoch:
                self._cancel_request(name)
                continue
            wanted.due = now + self._backoff_ticks(wanted.times)
            wanted.times += 1
            self._post((), OutcomeWanted(name, settled))
            count += 1
            if count >= ASKED_A_TICK_MAX:
                return

    def _backoff_ticks(self, times: int) -> int:
        return self._config.resend_ticks * min(1 << times, BACKOFF_MAX)
