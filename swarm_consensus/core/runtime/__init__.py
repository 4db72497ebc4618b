"""What the loop offers its features: the core of a robot, proposals, requests and the sender."""
