# A place of a task, in the task frame.

float64 x                   # m
float64 y
float64 z
string location             # name of the place for people and workers; may be empty
bool has_heading            # false: the robot may face any direction
float64 heading             # rad, counterclockwise from the x axis
