"""The table of each subject, and the rules that fuse it into one result."""
