# Why a task waits, or why its robots got it (docs/tasks.md).

string task
uint8 status                # as in TaskState
string code                 # short reason; docs/tasks.md lists the codes
string text                 # the same for people
string[] robots             # the robots that hold the task, or that it waits for
string[] failed_by          # the robots that have failed it
float64 since               # committed time since the task last changed, s
float64 bid                 # winning bid; negative: unknown or not awarded
float64 distance            # from the robot to the task at the award, m; negative: unknown
string runner_up            # robot with the best other bid that the winner received; may be empty
float64 runner_up_bid       # negative if there is no runner-up
