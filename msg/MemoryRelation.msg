# A relation between the thing that a memory describes and another thing.

string name                 # on, in, near, carried_by, part_of, seen_by or same_as
string target               # name of the other thing, such as object_17, or of a robot
