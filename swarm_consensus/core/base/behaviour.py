"""
The differences between the runtimes of the releases.

A recording replays only if the runtime behaves as the recorded release did. So a change to the
frames, writes or outputs for a given input gets a field here, which the row of the last release
switches off. A running robot has the row `CURRENT`.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any


@dataclass(frozen=True, slots=True, kw_only=True)
class Behaviour:
    """The behaviour of one release. The defaults are those of this release."""

    release: str = ''
    """The version of an earlier release, or ''."""
    newest_format: int | None = None
    """Frames of a newer format are dropped unread; None reads all known formats."""

    # Since 0.3
    checks_macs: bool = True
    """A frame may have a MAC instead of a signature."""
    limits_senders: bool = True
    """The frames of each sender have a rate limit."""
    skips_idle_work: bool = True
    """Steps and ticks leave out the work that is not due."""
    tracks_absences: bool = True
    """A decision does not wait for a live robot that has stopped sending evidence."""
    delays_commit_notices: bool = True
    """A commit notice waits briefly for an append that can carry it."""
    admits_repeated_requests: bool = True
    """A duplicate request gets the outcome of the original, even under overload."""
    hands_over_leadership: bool = True
    """A leader that shuts down names a successor, and that is not reported as a lost quorum."""
    announces_format_to_leader: bool = True
    """In a large swarm, the leader and each robot exchange formats, even if not neighbours."""
    publishes_stop_before_write: bool = True
    """A new stop is published at once, and written to disk in a later step."""

    # Since 0.4
    probes_lossy_links: bool = True
    """Lanes send extra probes to a peer on a lossy link."""
    publishes_restored_decisions: bool = True
    """The decisions in the robot's own snapshot are published after a boot."""
    publishes_in_log_order: bool = True
    """The decisions in a peer's snapshot are published in log order, not by subject."""
    skips_repeated_replies: bool = True
    """While log messages wait for the byte budget, each reply to a proposal is sent only once."""
    reports_uncertain_key_changes: bool = True
    """A response to a key change allows for earlier requests, missed changes and a revoked key."""

    # Since 0.5
    detects_link_outages: bool = True
    """Link statistics distinguish an outage from loss, and slow timers from congestion."""
    repairs_early: bool = True
    """Fast repair between voters starts at a lower loss rate."""
    replaces_departing_voters: bool = True
    """The leader moves the vote of a robot that shuts down to a learner."""
    restores_usual_voters: bool = True
    """Votes return to the voters of swarm.yaml, or to those that an operator chose."""
    answers_gossiped_key_changes: bool = True
    """A request for a key change succeeds as soon as the change arrives by gossip."""
    distrusts_new_disk: bool = True
    """A robot with a new disk checks the floor and the load that the log attributes to it."""
    stores_load: bool = True
    """A robot writes to its disk that it carries a load."""
    limits_busy_bids: bool = True
    """A robot that has a task bids only if `tasks_busy_bids` is set."""
    hands_over_tasks: bool = True
    """A task moves to a robot that has become free and is nearer."""
    explains_tasks_in_steps: bool = True
    """The explanations of a page of tasks are spread over several steps."""
    prepares_next_leg: bool = True
    """The route to the next goal is planned while the robot still works."""
    reports_blockages: bool = True
    """Right of way passes blockages and the demand for floor to the other features."""
    holds_floor_by_horizon: bool = True
    """A robot holds floor up to the present horizon, and waits only if another robot blocks it."""

    # Since 0.6
    replans_quickly: bool = True
    """A robot does not drive further on an outdated route."""
    attends_to_closures: bool = True
    """A robot watches obstacles, parks outside closed areas, and names them in findings."""
    encodes_state_in_steps: bool = True
    """The encoding of a snapshot or backup is spread over several steps."""
    counts_fast_dds_headers: bool = True
    """The radio's budget and counters include all submessages that Fast DDS adds to a frame."""
    tolerates_rounding: bool = True
    """The replay of a mission accepts floats that differ by rounding."""
    saves_stop_before_rest: bool = True
    """A robot reports rest only with the stop on disk, even before all robots have started."""
    paces_agreement: bool = True
    """The level `agreed` keeps to a share of the channel's airtime."""
    names_missing_links: bool = True
    """A robot without a quorum reports the live voters that it does not hear directly."""
    paces_evidence: bool = True
    """Evidence waits for the robot's share of the airtime, and large swarms gather it."""
    spares_crowded_radio: bool = True
    """A very large swarm sends fewer heartbeats, reports and appends; learners answer in turns."""
    marks_new_stops: bool = True
    """A robot of a large swarm sends its new stop in a marked traffic class, and repeats that."""
    limits_stop_floods: bool = True
    """In a large swarm, only the first few stops are broadcast, and robots take turns to poll."""
    announces_format_to_new_leader: bool = True
    """A robot announces its format as soon as it has a new leader, unless the format is in use."""
    elects_early: bool = True
    """A leader that has left or answers no probes is replaced before the election timeout."""
    shares_alarms: bool = True
    """A release warns of an active alarm, and a missed alarm does not repeat a "park all"."""
    lends_robots_without_code: bool = True
    """A mission can reserve a robot that has no missions or activities."""
    moves_idle_votes: bool = True
    """The vote of a robot that is out of service goes to a learner, or its order warns."""
    sends_commit_before_apply: bool = True
    """A leader tells the followers of their commit before it applies the entries."""
    skips_steps_for_replies: bool = True
    """A reply to the leader that changes nothing does not step the protocols."""
    avoids_taken_places: bool = True
    """A robot that stands for long blocks its floor for bids and routes, and reasons name it."""
    confirms_at_place: bool = True
    """A step cannot be confirmed while its robot is away, and the robot's activity says so."""
    shows_waits_for_chargers: bool = True
    """A robot that queues by order, or stands on its way to a charger, is not `charging`."""
    claims_clear_of_neighbours: bool = True
    """A robot claims a waypoint near it only if that is clear of the other robots."""

    def limited_to(self, format_max: int) -> Behaviour:
        """Return the behaviour of a robot that uses no format above `format_max`."""
        disabled: dict[str, Any] = {
            name: False for name, needed in _NEEDED_FORMATS.items() if format_max < needed
        }
        return replace(self, **disabled)


# The setting `format_max` also switches these off, on a running robot too.
_NEEDED_FORMATS = {
    'publishes_stop_before_write': 14,
    'announces_format_to_leader': 16,
    'reports_uncertain_key_changes': 18,
    'replans_quickly': 29,
    'encodes_state_in_steps': 29,
}

# Each row lists what a release lacks, compared with the next one.
CURRENT = Behaviour()
RELEASE_0_5 = replace(
    CURRENT,
    release='0.5.0',
    newest_format=28,
    replans_quickly=False,
    attends_to_closures=False,
    encodes_state_in_steps=False,
    counts_fast_dds_headers=False,
    tolerates_rounding=False,
    saves_stop_before_rest=False,
    names_missing_links=False,
    paces_agreement=False,
    paces_evidence=False,
    marks_new_stops=False,
    limits_stop_floods=False,
    spares_crowded_radio=False,
    announces_format_to_new_leader=False,
    elects_early=False,
    shares_alarms=False,
    lends_robots_without_code=False,
    moves_idle_votes=False,
    sends_commit_before_apply=False,
    skips_steps_for_replies=False,
    avoids_taken_places=False,
    confirms_at_place=False,
    shows_waits_for_chargers=False,
    claims_clear_of_neighbours=False,
)
RELEASE_0_4 = replace(
    RELEASE_0_5,
    release='0.4.0',
    newest_format=24,
    detects_link_outages=False,
    repairs_early=False,
    replaces_departing_voters=False,
    restores_usual_voters=False,
    answers_gossiped_key_changes=False,
    distrusts_new_disk=False,
    stores_load=False,
    limits_busy_bids=False,
    hands_over_tasks=False,
    explains_tasks_in_steps=False,
    prepares_next_leg=False,
    reports_blockages=False,
    holds_floor_by_horizon=False,
)
RELEASE_0_3 = replace(
    RELEASE_0_4,
    release='0.3.0',
    newest_format=17,
    probes_lossy_links=False,
    publishes_restored_decisions=False,
    publishes_in_log_order=False,
    skips_repeated_replies=False,
    reports_uncertain_key_changes=False,
)
RELEASE_0_2 = replace(
    RELEASE_0_3,
    release='0.2.0',
    newest_format=12,
    checks_macs=False,
    limits_senders=False,
    skips_idle_work=False,
    tracks_absences=False,
    delays_commit_notices=False,
    admits_repeated_requests=False,
    hands_over_leadership=False,
    announces_format_to_leader=False,
    publishes_stop_before_write=False,
)


def behaviour_of(newest_format: int) -> Behaviour:
    """Return the behaviour of the release that introduced a format, reading no newer frames."""
    for row in (RELEASE_0_2, RELEASE_0_3, RELEASE_0_4, RELEASE_0_5):
        if row.newest_format is not None and newest_format <= row.newest_format:
            return replace(row, newest_format=newest_format)
    return replace(CURRENT, newest_format=newest_format)
