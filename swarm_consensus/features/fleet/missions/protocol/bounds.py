"""Mission limits; part of the state machine, so equal on every robot."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds

# Limits per mission and for all missions.
MISSIONS_MAX = 10_000
# From this length or size on, the code is advised to continue as new.
HISTORY_EVENTS_ADVISED = 8_000
HISTORY_BYTES_ADVISED = 2 << 20
# From this length on, steps and signals are refused.
HISTORY_EVENTS_MAX = 20_000
# Leaves headroom for pending work and compensation; beyond it the mission fails.
HISTORY_EVENTS_LIMIT = 24_000
HISTORY_BYTES_LIMIT = 8 << 20
# Total for all missions.
MISSIONS_BYTES_MAX = 16 << 20
# While the running missions have more than this, each may grow by an equal share of
# MISSIONS_BYTES_SHARED before it is advised to continue.
MISSIONS_BYTES_ADVISED = 8 << 20
MISSIONS_BYTES_SHARED = 4 << 20
# Margin above MISSIONS_BYTES_MAX; beyond it, a mission fails.
MISSIONS_BYTES_SPARE = 4 << 20
# Maximum number of finished missions kept for inspection.
CLOSED_MAX = 1_000
APPEND_EVENTS_MAX = 256
# Maximum number of code fingerprints remembered as having halted a mission.
CODES_MAX = 16

# Limits of individual fields.
ID_CHARACTERS_MAX = 256
NAME_CHARACTERS_MAX = 128
MESSAGE_CHARACTERS_MAX = 1000
PAYLOAD_BYTES_MAX = 16_384
# One year.
DURATION_MS_MAX = 366 * 24 * 3600 * 1000
ATTEMPTS_MAX = 1000
FACTOR_PERCENT_MIN = 100
FACTOR_PERCENT_MAX = 10_000
FINAL_KINDS_MAX = 32
# Maximum number of unread signals that a run passes to the next.
SIGNALS_KEPT_MAX = 64

MissionId = Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)]
Name = Annotated[str, Bounds(length_max=NAME_CHARACTERS_MAX)]
Text = Annotated[str, Bounds(length_max=MESSAGE_CHARACTERS_MAX)]
Payload = Annotated[bytes, Bounds(length_max=PAYLOAD_BYTES_MAX)]
Duration = Annotated[int, Bounds(maximum=DURATION_MS_MAX)]
AttemptNumber = Annotated[int, Bounds(minimum=1, maximum=ATTEMPTS_MAX)]
