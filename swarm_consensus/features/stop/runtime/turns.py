"""
Delays that let one robot broadcast before the others, which then need not.

The delays are exponentially distributed, so that few are short. The number of robots that send
before they hear the first one then hardly depends on how many wait (Nonnenmacher and Biersack,
"Scalable feedback for large groups", 1999).
"""

from __future__ import annotations

import hashlib
import math

# One in so many delays is zero. It should exceed the number of robots.
_CONTENDERS_MAX = 128
_DIGEST_BYTES = 4


def turn_delay_ns(key: str, longest_ns: int) -> int:
    """Return a pseudo-random delay of at most `longest_ns`, which every robot derives alike."""
    digest = hashlib.blake2b(key.encode(), digest_size=_DIGEST_BYTES).digest()
    uniform = (int.from_bytes(digest, 'big') + 1) / 256**_DIGEST_BYTES
    return round(longest_ns * max(0.0, 1 + math.log(uniform, _CONTENDERS_MAX)))
