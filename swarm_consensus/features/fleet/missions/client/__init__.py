"""Client methods and values of missions."""
