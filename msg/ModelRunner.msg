# One inference_node, as its robot has last reported it.

string robot
string node
string model
string subject              # the entry of `subjects` that it serves; empty for a detector
uint64 revision             # of the file that it runs; 0: that of swarm.yaml
string sha256               # of that file; empty if the node does not answer
string problem              # why it does not run the file in force; may be empty while it catches up
uint8 fetched               # the share of the files that it needs which has arrived, %
uint64 tried                # the revision of its last finished trial
bool accepted               # whether that file has passed
string verdict              # the measurements of that trial, or why the file has failed
