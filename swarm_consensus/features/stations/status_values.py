"""Keys in the diagnostic status of a station, which the doctor reads."""

# The only robots that the station asks, separated by spaces; missing if it also accepts guests.
ONLY_ROBOTS = 'only robots'
# Followed by a robot's name: why it is not heard; missing if it is only silent.
REASON = 'reason of '
