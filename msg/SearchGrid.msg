# Square cells along the axes of the map. A mask has one bit for each cell, row by row from the
# bottom, lowest bit first.

float64 x                   # m; the lower left corner
float64 y                   # m
float64 cell                # m; the side of a cell
uint32 columns
uint32 rows
