# An obstacle on the floor (docs/routes.md). On obstacle_query, consensus_node asks the driver about
# one that is near. On obstacle_report, the driver answers, or reports a new one that blocks its path.

string name                 # the name of its closed area; empty for a new one
float64[4] corners          # x, y, x, y in m, in the frame of the map: a rectangle around it
bool present true           # false if the robot sees that this floor is free
