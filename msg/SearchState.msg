# A search and its result so far.

uint8 RUNNING=0
uint8 FINISHED=1            # no viewpoint is left, whatever share was seen
uint8 TIMED_OUT=2
uint8 CANCELLED=3

string name
string label                # empty: all objects
uint8 phase
float64 seconds             # s; how long it has run
float64 area                # m^2; the floor to search
float64 share               # the part of that floor that a camera has seen, from 0 to 1
SeenObject[] found          # likeliest first
SearchGap[] gaps            # the largest parts that were not seen
string[] notes              # other limits of the result
string[] robots             # those that drive to a viewpoint, or look there
SearchGrid grid
uint8[] floor               # mask of the cells to search
uint8[] seen                # mask of the cells that were seen
