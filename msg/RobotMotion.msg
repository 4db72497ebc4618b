# Motion state of a robot, as it reported it within the last second.

uint8 NOT_HEARD=0           # no response: the robot may be moving
uint8 AT_REST=1             # at rest according to its odometry; remains so until all stops are released
uint8 STOPPING=2            # received the stop, but is not yet at rest
uint8 UNKNOWN=3             # received the stop, but no velocity_gate with odometry reports its motion
uint8 RELEASED=4            # no stop applies there: all stops that the robot knew were released

string robot
uint8 motion
string reason               # why the robot is not known to be at rest
