"""Client methods and values of tasks."""
