# Frame counters of this robot since it was configured.

uint64 sent
uint64 sent_bytes           # batches only, without headers
uint64 received             # all frames that arrived, excluding this robot's own
uint64 received_bytes
uint64 accepted             # passed every check
uint64 not_for_us           # addressed to another robot
uint64 foreign              # from another swarm, or with another frame version
uint64 stranger             # from a sender that is not a member of this swarm
uint64 oversize
uint64 malformed            # not decodable, or a field out of bounds
uint64 replayed             # sequence number or incarnation was already used
uint64 impostor             # from another robot that uses this robot's name
uint64 forged               # not signed by the claimed sender (only if the swarm has keys)
uint64 refused_to_send      # outgoing messages that were too large for a frame
uint64 out_of_reach         # blocked by a simulated radio; not included in `received`
