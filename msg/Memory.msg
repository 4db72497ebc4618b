# One entry in a robot's memory.

string robot                # robot that returned this memory
string kind                 # source, such as note, object, decision or task
string text                 # natural-language description
builtin_interfaces/Time stamp  # when it happened
float64[] place             # x and y in the map frame, m; empty: unknown
string about                # name of the object, task or other thing that it describes; may be empty
string[] robots             # all robots that remember the same event
float32 score               # relevance to the query text; higher is better
float64 confidence          # the robot's confidence, up to 1
MemoryRelation[] relations  # relations of `about` to other things
bool gone                   # the memory records that the thing is no longer there
uint8[] picture             # JPEG image; empty if there is none or it was not requested
