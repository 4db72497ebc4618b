"""What a robot has seen and where it looks next; this runs beside the loop."""
