"""
Subjects and policies: turning evidence into proposals and the log into decisions.

This package uses no clocks, threads or files. Time is passed in as integer nanoseconds, and every
function is deterministic. It imports only `protocols`.
"""
