# Where this robot may drive (docs/routes.md). It replaces the previous path at once, and is
# repeated every 0.5 s. A driver must stop if none has come for TIMEOUT seconds.

float64 TIMEOUT=2.0

uint8 NO_POSE=0             # the pose is missing, stale or too uncertain
uint8 CLAIMING=1
uint8 CONFLICT=2            # another robot holds the same floor
uint8 PLANNING=3
uint8 DRIVING=4
uint8 WAITING=5
uint8 ARRIVED=6
uint8 PARKING=7
uint8 PARKED=8
uint8 UNREACHABLE=9
uint8 MANUAL=10             # a person drives the robot
uint8 CUT_OFF=11            # the route state is too old: the robot may have been cleared
uint8 INACTIVE=255          # right of way is not in force

builtin_interfaces/Time stamp
uint64 goal                 # number of the newest RouteGoal since consensus_node started, or 0
uint8 phase 255
float64[] x                 # m, in the frame of the map: the held floor, from the last point passed.
float64[] y                 # One point at rest. Empty if the robot must not move at all.
bool drive                  # whether the robot shall drive along these points now
float64 leeway              # m that the robot's true centre may be from the line through them
float64 remaining           # m along the route from the first point to the goal; 0 without a route
float64 age                 # s since this robot's copy of the log was known to be current
bool stopped                # a fleet stop holds the robot; the route is kept
string[] waits_for          # the robots that it waits for, or is in conflict with
string waits_at             # the location next to the floor that it waits for; may be empty
string reason               # why it has no route, or does not drive
