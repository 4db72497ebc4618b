uint8 STATE_UNKNOWN=0       # nothing has been received from the peer
uint8 STATE_ALIVE=1
uint8 STATE_SUSPECT=2       # a robot cannot reach the peer; it remains a member until declared dead
uint8 STATE_DEAD=3
uint8 STATE_LEFT=4          # the peer announced that it leaves

string robot
bool alive                  # heard within the peer timeout, or reachable by other robots
float32 silence             # time since this robot last heard the peer, s; -1: never heard
uint64 incarnation
uint64 match_index          # last log index known to be stored on the peer; 0 unless this robot leads
uint8 state                 # membership state: a STATE_ constant
bool guest                  # the peer is not listed in swarm.yaml
