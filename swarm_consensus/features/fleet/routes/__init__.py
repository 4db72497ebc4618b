"""Right of way: routes in the replicated log."""
