"""
Building blocks for a team of agents; copy them into your package and adapt them.

`team.py` is the mission that leads the team, `tools.py` wraps the functions that models may call,
and `models.py` queries the models. `agent_team.py` in the parent directory is a complete team.
"""
