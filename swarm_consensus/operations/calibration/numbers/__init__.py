"""The calibration of a subject of numbers, from a recording beside a reference."""
