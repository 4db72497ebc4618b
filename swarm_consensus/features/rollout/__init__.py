"""Rolls a model file out to the robots that run that model."""
