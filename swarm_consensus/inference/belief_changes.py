"""
Chooses the images that have changed a belief.

Such an image gives another label the lead, or makes the leading one clearly likelier. An image that
only weakens the leading label is not chosen, because it does not show why the robot believes it.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass

from swarm_consensus.core.base.units import SECOND

PROBABILITY_STEP = 0.1
# A belief that flaps gives one image in this time.
INTERVAL_NS_MIN = SECOND // 4
# After a longer pause of the camera, an earlier image no longer explains the belief.
PAUSE_NS_MAX = 10 * SECOND
SUBJECTS_MAX = 256


@dataclass(slots=True)
class _Chosen:
    """The last chosen image of a subject; `lowest` is its label's lowest probability since."""

    label: str
    lowest: float
    chosen_ns: int
    seen_ns: int


class BeliefChanges:
    """Follows the beliefs of one camera. Times are on one monotonic clock."""

    def __init__(self) -> None:
        self._chosen: OrderedDict[str, _Chosen] = OrderedDict()

    def is_changed_by(self, subject: str, label: str, probability: float, now_ns: int) -> bool:
        """Take the leading label after an image, and return whether the image is chosen."""
        last = self._chosen.get(subject)
        if last is not None and now_ns - last.seen_ns <= PAUSE_NS_MAX:
            self._chosen.move_to_end(subject)
            last.seen_ns = now_ns
            last.lowest = min(last.lowest, probability if label == last.label else 0.0)
            is_news = label != last.label or probability >= last.lowest + PROBABILITY_STEP
            if not is_news or now_ns - last.chosen_ns < INTERVAL_NS_MIN:
                return False
        self._chosen[subject] = _Chosen(label, probability, now_ns, now_ns)
        if len(self._chosen) > SUBJECTS_MAX:
            self._chosen.popitem(last=False)
        return True
