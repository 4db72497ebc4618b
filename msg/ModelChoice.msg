# The file that the swarm has chosen for a model. A revision is the log index of a push.

string model
uint64 revision             # of the file in force; 0: that of swarm.yaml
string file                 # its name; empty for revision 0
uint64 candidate            # the revision of the newest push
bool on_trial               # whether that push is not decided yet
string refusal              # why it was not adopted; empty if it was, or is on trial
