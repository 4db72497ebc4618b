"""Drives a robot with Nav2, and observes its motion."""
