# An event in the history of a mission.

uint32 number               # from 1
float64 time                # committed time, s
string kind                 # such as ActivityCompleted (docs/wire.md)
string text                 # human-readable description
