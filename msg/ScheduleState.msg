# A schedule, as the log has it. Times are seconds since 1970, UTC.

string name
string when                 # such as "every 15 min" or "0 6 * * 1-5 Europe/Berlin"
string action               # such as "mission inspect" or "task at shelf_b4"
string overlap              # skip, buffer_one, cancel_other or allow_all
bool from_file              # swarm.yaml defines it
bool paused
float64[] upcoming          # the next occurrences; empty if they are unknown
string last                 # id of the mission or task that it began last; empty: none
bool running                # whether `last` has not ended
bool buffered               # an occurrence waits for the end of `last`
uint64 started              # occurrences and triggers that began their mission or task
uint64 skipped              # those left out because of the overlap policy
uint64 missed               # times that occurrences were older than the catch-up window
uint64 failed               # those whose mission or task was refused
string problem              # why the last occurrence was missed or failed; empty if it was not
