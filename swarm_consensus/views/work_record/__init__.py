"""Reads the record of work from the robots' event logs, for the page, the API and the verb."""
