"""
The table of the reasons that a program recognizes. Services carry a reason only as text.

A producer formats an entry, and a consumer calls `code_of` or `match_reason`, so each text is
written once. A reason must match an entry as a whole, and only a field with `!s` may contain
quotation marks, colons or semicolons. A user's text in one reason thus cannot select another entry.
"""

from __future__ import annotations

from enum import Enum, auto
from functools import cache
import re
from string import Formatter


class ReasonCode(Enum):
    """The class of a refusal, for callers that treat several reasons alike."""

    OUTCOME_UNKNOWN = auto()
    FORBIDDEN = auto()  # a key or a right is missing
    WRONG_STATE = auto()
    UNAVAILABLE = auto()  # another robot or a later attempt may succeed
    OVERLOADED = auto()  # the log or the radio has no capacity at present


INACTIVE = 'the node is not active'
INTERRUPTED = 'the node was deactivated before it answered'
TOO_LARGE = 'the value is too large'
TEXT_TOO_LONG = 'the {what} has {length} characters, at most {most} are allowed'
EXPIRED = (
    'the session of the request id has expired, or its outcome was given up: whether it was '
    'applied before is not known; now it was not'
)
TOO_MANY_WAIT = 'too many requests are pending on this robot; try again later'
DISK_FULL = 'the disk of this robot is full'
TRANSFERRING = 'leadership is being handed over; try again'
NOT_LEADER = 'the robot that was asked does not lead; try again'
TOO_MANY_PROPOSALS = 'OVERLOADED: too many proposals are under way; try again later'
MEASURING_STATE = 'OVERLOADED: the replicated state may be full, and is being measured; try again'
OVER_BUDGET = (
    'OVERLOADED: {size} bytes wait for the budget of this robot ({budget}); try again later'
)
GUEST = (
    "this robot is a guest of swarm '{swarm}' and takes part at the level fused only; use another "
    'robot, or add this one to the log: {command!s}'
)
SAME_NAMESPACE = (
    "robot '{robot}' of swarm '{swarm}' and robot '{other!s}' of swarm '{other_swarm!s}' have the "
    'same namespace {namespace} on one network: requests to one reach both, so both refuse them. '
    'Give each swarm a DDS domain of its own (this one: `network: {{domain_id: {domain}}}` in '
    'swarm.yaml), or its robots other names'
)
OTHER_REVISION = "'{subject!s}' stands at revision {revision:d}, the proposal expected {expected:d}"
OTHER_AGREED_REVISION = (
    'the subject stands at revision {revision:d}, the proposal expected {expected:d}'
)
DUPLICATE_LOCATION = 'duplicate location "{name}"'
LOCATION_IN_USE = '"{name}" is used by {users!s}; if you force this, they keep their coordinates'
CARRIER_AWAY = (
    '{absence}; confirm when it has returned, or if the step is done, run '
    '`swarm tasks resolve {task!s} {resolution}`'
)
UNKNOWN_STREAM = "this robot has no stream '{stream!s}'; there are: {known!s}"
TOO_FEW_CONTRIBUTIONS = (
    '{count} contributions to the current parameters are here ({robots}), and {needed} are needed'
)

# Keys, and the limits of a station.
LACKS_RIGHT = '"{name}" has the role {role!s} and lacks the right {right!s}'
KEY_REVOKED = 'the key of "{name}" was revoked'
KEY_NOT_ADMITTED = 'the key of "{name}" is not admitted to the swarm'
WRONG_KEY = 'the frames of "{name}" are not signed with the key that the swarm has admitted'
ROBOT_KEY_REVOKED = 'its key was revoked'
OTHER_KEYS = (
    'its frames fail the signature check: the robot and this station have different keys in '
    'their files, or only this station has keys'
)
CALL_RATE = 'a station may open {most} {calls} a second'
TOO_MANY_CALLS = 'a station may have {most} open {calls}'
TOO_MANY_BYTES = 'a station may send {most} bytes of payloads at a time'
CALL_LATE = 'the call took {age_s:.0f} s to reach the robot'
CALLS_QUEUED = 'more than {most} bytes of calls wait for {robot}'
SERVICE_BUSY = '{count} requests of "{station}" to this service are still waiting'

# These quote another reason.
LOOKUP_FAILED = 'cannot look up "{name!s}": {reason!s}'
RETRY_REJECTED = '{why!s}; a retry was answered with {status}: {reason!s}'

# Texts of findings, diagnostics, views and the output of nodes.
NO_WORKER = 'no worker'
NOT_HEARD = 'not heard'
CANNOT_START = 'cannot start: {reason!s}'
OWN_KEY_REVOKED = 'the key of this robot was revoked; the other robots ignore it'
LINK_SILENT = (
    'no robot is heard on {link!s} with {reach!s}: they are off or out of range, or `network` '
    'differs in their swarm.yaml'
)
TAKES_NO_TASKS = 'takes no tasks: {reason!s}'
LEAVES_TASKS = 'it leaves tasks to others for a moment: {reason!s}'
OTHER_TASK_SETTINGS = (
    "'{robot}' bids for tasks by other settings than this robot: {differences!s}. Tasks are "
    'allocated well only if all robots have the same settings'
)

ENTRIES_BY_CODE = {
    ReasonCode.OUTCOME_UNKNOWN: (EXPIRED,),
    ReasonCode.FORBIDDEN: (
        *(LACKS_RIGHT, KEY_REVOKED, KEY_NOT_ADMITTED, WRONG_KEY, ROBOT_KEY_REVOKED, OTHER_KEYS),
    ),
    ReasonCode.WRONG_STATE: (
        *(OTHER_REVISION, OTHER_AGREED_REVISION, DUPLICATE_LOCATION, LOCATION_IN_USE, CARRIER_AWAY),
    ),
    ReasonCode.UNAVAILABLE: (
        *(INACTIVE, TOO_MANY_WAIT, DISK_FULL, TRANSFERRING, NOT_LEADER, GUEST, SAME_NAMESPACE),
        *(CALL_RATE, TOO_MANY_CALLS, TOO_MANY_BYTES, CALL_LATE, CALLS_QUEUED, SERVICE_BUSY),
    ),
    ReasonCode.OVERLOADED: (TOO_MANY_PROPOSALS, MEASURING_STATE, OVER_BUDGET),
}


def code_of(reason: str) -> ReasonCode | None:
    """Return the code of a reason, or None if it has none."""
    reason = quoted_reason(LOOKUP_FAILED, reason)
    for code, entries in ENTRIES_BY_CODE.items():
        if any(match_reason(entry, reason) for entry in entries):
            return code
    return None


def match_reason(entry: str, reason: str) -> re.Match[str] | None:
    """Return the `!s` fields of a reason if it was made from this entry, and otherwise None."""
    return _pattern(entry).fullmatch(reason)


def quoted_reason(entry: str, text: str) -> str:
    """Return the field `reason` of a text made from this entry; any other text is unchanged."""
    found = match_reason(entry, text)
    return found['reason'] if found else text


@cache
def _pattern(entry: str) -> re.Pattern[str]:
    pattern = ''
    for literal, field, number_format, is_free_text in Formatter().parse(entry):
        pattern += re.escape(literal)
        if is_free_text:
            # A quoted text may have quotation marks of its own, so it ends at the last one.
            pattern += f'(?P<{field}>.*)' if literal.endswith(('"', "'")) else f'(?P<{field}>.*?)'
        elif field:
            pattern += '-?[0-9]+' if number_format else '[^\'"`:;]*'
    return re.compile(pattern, re.DOTALL)
