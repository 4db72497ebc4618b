// The detail sheet of a robot.
