# An object of a search or a question, in the frame of the site.

string id                   # as on the map of objects; for a weak track, empty or its question
string label
float64 probability         # that it is real and has this label
float64 x                   # m
float64 y                   # m
float64 z                   # m
