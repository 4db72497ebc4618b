# Floor through which no new route leads (docs/routes.md).

string name
bool edge                   # a blocked edge between the two points; else they are opposite corners
float64[4] corners          # x, y, x, y in m, in the frame of the map
string why
