"""
The timeout for events that tests wait for.

The timeout only ends a hung test and implies nothing about speed, since a wait returns as soon as
the event occurs. One value therefore covers very slow machines, on which six test files share two
cores. A test sets its own timeout only to test its expiry. Speed is measured in bench/.
"""

from __future__ import annotations

WAIT_S = 240.0
