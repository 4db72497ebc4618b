# A named pose of the site, in the frame of its map.

string name
float64 x                   # m
float64 y                   # m
bool has_heading
float64 heading             # rad; valid only with has_heading
bool charger
