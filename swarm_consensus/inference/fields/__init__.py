"""The fields of messages of any type: their paths, their marks of validity, and windows."""
