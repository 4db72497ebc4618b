"""The decisions about goals and motion, without I/O."""
