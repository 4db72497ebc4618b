# A membership event, as seen by the publishing robot.

uint8 JOINED=1              # the robot was not known before
uint8 SUSPECTED=2           # a peer cannot reach the robot; it has limited time to refute this
uint8 REFUTED=3             # the robot was suspected and has shown that it is alive
uint8 DIED=4                # the robot was suspected and did not respond
uint8 LEFT=5                # the robot announced that it leaves
uint8 RETURNED=6            # the robot was dead or had left, and is alive again
uint8 REBOOTED=7            # the robot restarted without being considered dead
uint8 FORGOTTEN=8           # the robot was dead or absent for so long that its entry was removed

builtin_interfaces/Time stamp  # when this robot learned of it
uint8 event
string robot                # robot that the event is about
uint64 incarnation          # boot number of that robot
string accuser              # for SUSPECTED and DIED, the robot that could not reach it; otherwise empty
