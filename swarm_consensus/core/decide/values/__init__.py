"""Value types of evidence and decisions, and the ledger that holds the decisions of the log."""
