"""What the loop offers its features, and what it calls in them."""
