# What is ahead for a task that has not ended.

string task
float64 done_in             # an estimate, s; negative: unknown
string confirm              # the step that waits for a confirmation; empty if none does
bool unresolved             # its load waits without a robot at work, so a person can resolve it
