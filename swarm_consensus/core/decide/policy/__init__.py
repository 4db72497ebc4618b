"""When evidence is enough to decide: policies, their keys, and their tuning."""
