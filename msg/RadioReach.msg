# The peers that one robot can receive over a simulated radio.

string robot
string[] hears              # robots whose frames reach `robot`
