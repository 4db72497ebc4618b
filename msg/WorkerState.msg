# Availability and position of a robot that accepts tasks. Publish it about once a second while moving.

bool on_duty                # false: the robot accepts no more tasks and returns those that it holds
float64 x                   # position in the task frame, m
float64 y
float64 z
float64 speed 1.0           # m/s, > 0
float64 rate 1.0            # work per second, > 0
float64 payload             # mass that the robot can carry, kg
string[] capabilities
float64 range 1000000000.0  # remaining distance until the battery reaches its reserve, m
