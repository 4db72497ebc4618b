# The swarm's answer on a subject of numbers: a Decision with its choice as floats.

builtin_interfaces/Time stamp  # when this robot learned of it
string subject
uint32 revision             # 1 for the first decision on the subject, then increasing; 0: none
uint8 level                 # a LEVEL_ of Decision
uint8 status                # a STATUS_ of Decision; only DECIDED is within the tolerance
string[] names              # the subject's `numbers`; the three arrays are empty without an answer
float64[] values            # value of each number, in the subject's units; an angle in rad
float64[] margins           # each true value is within value +- margin with a probability of 95 %
string[] voters             # robots whose evidence contributed
uint32 robots               # number of robots whose evidence contributed
float32 oldest_age          # age at `stamp` of the oldest measurement in the evidence that last
                            # supported the answer, s; -1: unknown on this robot
string reason               # explanation if the status is not DECIDED
