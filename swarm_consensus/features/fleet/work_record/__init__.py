"""The record of work: orders, controls, stops and findings, with their times."""
