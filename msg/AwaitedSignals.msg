# The signals of a running mission; at most 16 of each kind.

string mission
string[] awaited            # it waits for these
string[] handled            # it has handlers for these
