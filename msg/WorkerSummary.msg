# What the swarm knows about the worker of one robot (docs/tasks.md).

string robot
string state                # idle, busy, paused, off_duty, silent, suspect or unknown
string code                 # short reason for the state; empty if none is known
string reason               # the same for people
float64 battery             # charge, 0..1, within 0.05; negative: unknown
bool described              # false: `capabilities` and `payload` are unknown
string[] capabilities
float64 payload             # kg
string[] tasks              # tasks that the robot holds
float64 since               # committed time since the worker reported this state, s; negative: unknown
