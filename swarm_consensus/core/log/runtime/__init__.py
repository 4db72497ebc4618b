"""The steps of the loop that write, send and apply entries, and take snapshots."""
