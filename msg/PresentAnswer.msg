# What a robot answers on one subject now, and how long a program may act on it.

Decision decision           # oldest_age is the age at decision.stamp, the time of this message
float64 valid_for           # s from decision.stamp; infinite if the answer stays in force until it is
                            # replaced; 0 if the decision has no answer
bool is_new                 # whether it is also published on `decision` now; otherwise a repeat
float64[] values            # for a subject of numbers: as in Estimate
float64[] margins
