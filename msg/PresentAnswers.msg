# Some of a robot's present answers. A later one on a subject replaces an earlier one.

float64 PERIOD=0.5          # longest time between two messages, s, also in a paused simulation

string robot
uint64 incarnation          # number of the robot's boot
int64 steady_time           # time of sending on a steady clock of this boot, ns. A subscriber
                            # without the robot's clock can tell from it how long a message waited
uint32 subjects             # about how many subjects take turns in these messages
PresentAnswer[] answers     # at most 100
