# The link to a peer with which a robot exchanges frames regularly. -1: not measured.

string robot
float32 loss_in -1.0        # fraction of the peer's datagrams that did not reach this robot, 0..1
float32 loss_out -1.0       # fraction of this robot's datagrams that did not reach the peer, 0..1
float32 round_trip -1.0     # s
int64 lag -1                # log entries that this robot has applied and the peer has not
string problem              # why the peer is alive but unhealthy; empty: no problem is known
