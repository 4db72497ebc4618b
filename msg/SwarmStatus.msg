# State of the swarm, as seen by one robot.

uint8 ROLE_FOLLOWER=1
uint8 ROLE_PRE_CANDIDATE=2
uint8 ROLE_CANDIDATE=3
uint8 ROLE_LEADER=4

builtin_interfaces/Time stamp
string swarm
string robot
uint64 incarnation
uint8 role
string leader               # empty: no leader is known
uint64 term
uint64 commit_index
uint64 applied_index
uint64 last_index           # last index of the local log
string applied_digest       # hash chain over the applied log, hex; equal logs have equal digests
string[] voters             # robots that count for elections and commits
string[] learners           # robots that replicate the log but do not vote
bool changing_membership    # joint consensus: both the old and the new voters must reach a quorum
uint64 first_index          # first index of the local log; earlier entries are in a snapshot
bool lost                   # this robot lost its log and does not count until it is readmitted
uint32 quorum_size          # voters needed to commit
bool has_quorum             # this robot is in contact with a quorum
string[] alive              # robots that are alive, including this one
PeerStatus[] peers
FrameCounters frames
uint32 agreed_quorum_size   # number of reachable robots needed to decide at the level AGREED
uint32 agreed_open          # number of AGREED epochs in progress on this robot
string[] accused            # robots with a proof of equivocation against them
ClassTraffic[] traffic      # this robot's outgoing traffic, indexed by traffic class
uint32 bytes_per_second     # this robot's byte budget; 0: unlimited
bool guest                  # this robot is not listed in swarm.yaml
uint32 health               # local health score; 0: healthy; higher: it is slow and extends its timeouts
