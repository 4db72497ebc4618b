# State of a mission, as known to the reporting robot.

uint8 RUNNING=1
uint8 COMPLETED=2
uint8 FAILED=3
uint8 CANCELLED=4
uint8 NONDETERMINISTIC=5    # the code diverges from the history; the mission waits for corrected code

string mission              # unique name in the swarm
string name                 # registered name of the mission's code
uint8 status                # one of the constants above; 0: no such mission
uint32 run                  # run number, from 1; each continue_as_new starts a new run
string worker               # robot that runs the code; empty: not assigned yet
uint64 epoch                # fencing token; increases with each new worker
string parent               # parent mission; empty: none
bool cancel_requested       # cancellation was requested
string result               # JSON, if COMPLETED
string error                # error type, if FAILED
string reason               # explanation if FAILED, CANCELLED or NONDETERMINISTIC
string[] under_way          # unfinished activities: name, attempt and robot
uint32 history_length       # number of events in this run
