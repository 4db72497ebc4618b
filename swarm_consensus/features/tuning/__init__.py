"""Changes the policies of running robots through the log."""
