# Rate limit for this robot's data producers while its byte budget is exhausted. Published at 2 Hz while
# a limit applies, and once when it ends. The limit expires after 5 s without a message.

builtin_interfaces/Time stamp
string robot
float32 belief_rate_max     # maximum belief rate of each producer, Hz; 0: no limit
float32[] pressure          # ClassTraffic pressure, indexed by the traffic classes of Frame
