# Where a robot shall go (docs/routes.md). It stays there until the next goal.

uint64 number               # not 0; new for each goal, also after a restart of the driver.
                            # Send the goal again while HeldPath has another number.
bool park                   # give up the goal and park; x and y are ignored
float64 x                   # m, in the frame of the map
float64 y
float64 work                # s that the robot expects to stay at the goal
float64 speed 0.5           # m/s that the robot usually drives
