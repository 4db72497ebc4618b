# Where a robot is, from its driver (docs/routes.md). Send it at 10 Hz, and only while it is fresh.

float64 x                   # m, in the frame of the map
float64 y
float64 yaw                 # rad
float64 uncertainty         # m, standard deviation of the position; 0 if unknown
float64 age                 # s between the measurement and this message
bool blocked                # set once to close the edge ahead for a while, and plan again
