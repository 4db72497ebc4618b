"""Everything between a belief and a decision. README.md follows that way in order."""
