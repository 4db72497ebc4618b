"""ROS services and topics of missions."""

# Key of the watch on all missions, which feeds the topic; goal keys start at 1.
EVENTS_KEY = 0
# Directory of the goal journal, inside the robot's data directory.
GOALS_DIRECTORY = 'goals'
