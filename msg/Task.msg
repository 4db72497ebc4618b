# Work to be done at a position (docs/tasks.md). All robots use the same frame for positions.

string task                 # name, 1 to 128 characters; unique among the tasks that the swarm retains
float64 x                   # m
float64 y                   # m
float64 z                   # m
float64 work                # amount of work; a robot needs work / rate seconds for it
float64 worth 1.0           # value of completing the task, > 0
float64 payload             # mass that the robot must be able to carry, kg
string[] capabilities       # the robot must have all of these
uint32 robots 1             # number of robots needed at the same time
float64 opens_in            # earliest start, s after the task is added; 0: no limit
float64 closes_in           # latest start, s after the task is added; 0: no limit
float64 deadline_in         # latest end, s after the task is added; 0: no limit
string group                # tasks of one group run in sequence, sorted by `order`; may be empty
uint32 order
