"""The findings that follow from the status of a running robot and of its links."""
