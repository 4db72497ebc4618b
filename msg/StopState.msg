# Whether a robot may move. Its consensus_node publishes this on each change and in reply to GateState.

bool held                   # the robot must not move
string reason               # why it is held; empty: it may move
string[] stops              # active stops, such as robot_1:1700000000000#1
uint64 incarnation          # boot number of the robot
uint64 hold                 # number of times the robot was ordered to stop in this boot
uint8 motion                # the robot's own state, as in RobotMotion; RELEASED without a stop
