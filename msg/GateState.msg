# State of a robot's velocity_gate, sent to its consensus_node several times a second.

uint64 incarnation          # `incarnation` of the StopState being obeyed; 0: none received
uint64 hold                 # `hold` of that StopState
uint8 motion                # AT_REST, STOPPING or UNKNOWN of RobotMotion
float64 silence             # how long the robot may move without a majority, s; 0: unlimited
