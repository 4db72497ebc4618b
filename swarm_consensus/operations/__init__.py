"""The logic of the commands that operate a fleet. No node imports it."""
