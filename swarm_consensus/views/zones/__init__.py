"""The zones of subjects: what the cameras see of them, and the answer that a map may show."""
