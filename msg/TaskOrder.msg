# Order to this robot to work on a task or to stop. GO is repeated every 0.5 s. If no GO arrives for
# `valid` seconds, the robot must be at rest by then, because the task may be reassigned.

uint8 GO=1
uint8 STOP=2

uint8 order
uint64 award                # pass this value in ReportTask
Task task                   # times are relative to now; work must not start before `opens_in`
float64 valid               # time until this GO expires unless another follows, s
string reason               # explanation of a STOP
