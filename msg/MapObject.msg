# An object in the shared map. Positions, velocities and sizes are given along the axes of the map's
# frame (see ObjectMap.msg).

string id                   # e.g. object_17; identical on all robots, stable while the object is known
string[] aliases            # former ids, e.g. if two network partitions each named the object
string[] labels             # candidate labels, most probable first
float64[] probabilities     # per label: probability that the object exists and has that label
uint8 level                 # consistency level; level and status use the constants of Decision.msg
uint8 status                # DECIDED: the first label is confident enough; LOW_CONFIDENCE: not yet
string[] voters             # robots whose own observations contributed
float64 x                   # m
float64 y
float64 z
float64[9] covariance       # position covariance, m^2, row-major
float64 velocity_x          # m/s; 0 while the object is stationary
float64 velocity_y
float64 velocity_z
float64 size_x              # m; 0: unknown
float64 size_y
float64 size_z
