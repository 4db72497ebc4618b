# State of a task. Each robot publishes it as it applies the log.

uint8 OPEN=1
uint8 AWARDED=2
uint8 STARTED=3
uint8 STOPPING=4            # waiting for the robots that hold the task to stop
uint8 DONE=5
uint8 FAILED=6
uint8 CANCELLED=7
uint8 EXPIRED=8             # no robot could start the task in time

string task
uint8 status
uint64 revision             # number of changes since the task was added, from 1
uint64 index                # log index of the last change
uint64 award                # log index of the current award, which identifies it; 0: not awarded
string[] robots             # robots of the latest award
string[] holders            # those of `robots` that may still be working on the task
uint32 failures             # number of failed attempts
string reason               # explanation of the status
float64 x                   # position in the task frame, m
float64 y
float64 z
