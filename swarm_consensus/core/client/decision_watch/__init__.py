"""The state by which subscribers select the messages of the topic `decision`."""
