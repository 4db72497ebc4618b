"""The replicated searches and questions."""
