# The traffic of one robot since it was configured, and its links.

builtin_interfaces/Time stamp   # same as in the SwarmStatus published with this message
string swarm
string robot
uint64 incarnation
uint64 sent_packets         # IP packets, counting every copy of a frame
uint64 sent_bytes           # size of these packets, with all headers from IP upwards
uint64 bytes_per_second     # the budget radio_bytes_per_second, which limits sent_bytes; 0: none
bool direct                 # always true
string[] legacy             # always empty
PeerLink[] links
string problem              # why this robot makes no progress; empty: no problem is known
