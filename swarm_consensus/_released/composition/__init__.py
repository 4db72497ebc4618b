"""Stubs that keep released import paths working."""
