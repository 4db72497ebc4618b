# Connected floor that no camera has seen.

float64 x                   # m; a point in the gap
float64 y                   # m
float64 area                # m^2
