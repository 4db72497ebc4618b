# The route of one robot, as the log has it (docs/routes.md).

string robot
string state                # driving, waiting, at_goal, idle, manual, conflict or lost
float64[] x                 # m, in the frame of the map; from the last point reached to the end
float64[] y
uint32 held                 # the robot holds the points up to this index, and the steps between them
int32 goal                  # index of the goal; -1 if none lies ahead
float64 clearance           # m; other robots keep this distance from the held steps
string near                 # the location next to the last held point; empty if none is near
string[] waits_for          # the robots that it waits for, or is in conflict with
float64 seconds             # how long it has been waiting, lost or in conflict, as this robot saw it
string waits_at             # the location next to the floor that it waits for; may be empty
float64 waited              # s of waiting in total, as this robot saw it since its start
