# What keeps this robot at its place, and which robots need that place (docs/routes.md). Latched.

string mission              # the mission that holds the robot, or has last moved it and still runs
string[] waiting            # the robots that stand until this one moves on
bool has_order              # it follows an operator's order, which ends the goals of scripts and RViz
