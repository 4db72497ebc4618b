"""The steps of the loop that run the membership protocol, and change the voters."""
