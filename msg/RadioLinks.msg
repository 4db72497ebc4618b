# Current connectivity of a simulated radio network. A robot that is not listed is outside the
# simulation: frames from and to it are not blocked.

builtin_interfaces/Time stamp
RadioReach[] robots
