"""Connection, calls and watches that the client methods of all features build on."""
