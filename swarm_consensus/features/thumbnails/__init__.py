"""The images behind the beliefs of a robot."""
