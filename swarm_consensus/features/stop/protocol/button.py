"""
The state of a robot's stop button.

A latched button, or one that must keep publishing, reports a state: while it is pressed, a release
has no lasting effect. Any other `true` is a single event, since its publisher may never send
`false`.
"""

from __future__ import annotations

# Time for the driver to start and for DDS to discover it; only this robot is held meanwhile.
FIRST_MESSAGE_S = 10.0
PRESSED = 'stop_button is pressed'


class StopButton:
    """
    State of one stop button.

    :param timeout_s: time without a message that triggers a stop; 0 disables the timeout.
    :ivar pressed: the last value received.
    """

    def __init__(self, timeout_s: float) -> None:
        self._timeout_s = timeout_s
        self._silent_s = 0.0
        self._heard = False
        self.pressed = False

    def receive(self, pressed: bool) -> None:
        """Process a message from the button."""
        self.pressed = pressed
        self._heard = True
        self._silent_s = 0.0

    def pass_time(self, seconds: float) -> None:
        """Add elapsed time during which a message could have been received."""
        self._silent_s += seconds

    @property
    def awaited(self) -> bool:
        """Return whether the first required message from the button is still pending."""
        return self._timeout_s > 0.0 and not self._heard

    def stop_reason(self, latched_pressed: bool) -> str:
        """
        Return why the button requires a stop now, or '' if it does not.

        :param latched_pressed: whether a latched publisher exists and its value is `true`.
        """
        if latched_pressed or self._timeout_s and self.pressed:
            return PRESSED
        limit_s = self._timeout_s if self._heard else max(self._timeout_s, FIRST_MESSAGE_S)
        if self._timeout_s and self._silent_s > limit_s:
            return f'stop_button has been silent for {limit_s:g} s'
        return ''
