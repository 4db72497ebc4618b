"""Keys in the diagnostic status of a station, which the doctor and the views read."""

# The only robots that the station asks, separated by spaces; missing if it also accepts guests.
ONLY_ROBOTS = 'only robots'
# Followed by a robot's name: why it is not heard; missing if it is only silent.
REASON = 'reason of '
# The rights that the station's role lacks altogether, separated by spaces; missing if unknown.
LACKED_RIGHTS = 'lacked rights'
