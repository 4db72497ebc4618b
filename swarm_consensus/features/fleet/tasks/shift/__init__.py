"""The figures of a shift: how each robot spends its time, and their summary."""
