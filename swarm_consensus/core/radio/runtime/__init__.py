"""The send path of the loop, and the kinds of messages that it carries."""
