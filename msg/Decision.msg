# The swarm's decision on one subject, with its consistency level and the contributing robots.

uint8 LEVEL_FUSED=1         # eventually consistent: fusion of all evidence in this network partition
uint8 LEVEL_AGREED=2        # leaderless asynchronous agreement
uint8 LEVEL_COMMITTED=3     # totally ordered and durable

uint8 STATUS_DECIDED=1      # the subject's policy was met and the answer is in effect
uint8 STATUS_LOW_CONFIDENCE=2  # decided at the deadline with a quorum, below the required confidence
uint8 STATUS_UNDECIDED=3    # there is no answer: the deadline passed with too little evidence, or
                            # the decision with this revision has expired (expires_after)
uint8 STATUS_NO_QUORUM=4    # too few robots reachable to decide at this level; there is no answer
uint8 STATUS_REFUSED=5      # rejected, see reason; there is no new answer
uint8 STATUS_UNKNOWN=6      # the deadline passed before the outcome was known; it may yet be decided
uint8 STATUS_NOT_ROBUST=7   # the choice is the fused result, but the network is too sparse to
                            # outvote the configured number of Byzantine robots; see reason

builtin_interfaces/Time stamp  # when this robot learned of it
string subject
uint32 revision             # 1 for the first decision on the subject, then increasing; 0: none
string choice               # the winning label, the proposed text, or numbers such as 'x=1.20 +- 0.03'
                            # with a plus-minus sign; Estimate has them as floats
uint8[] value               # payload of a proposed value; empty for labels; for numbers that follow
                            # the measurements, the `choice` of the revision, in UTF-8
float32 confidence          # probability of the choice after fusion, 0..1; 1 for proposed values;
                            # for numbers 0.95, the probability that an interval holds the true value
uint8 level
uint8 status
uint64 index                # index in the committed log, from 1; 0 for other levels
uint64 term                 # Raft term in which it was committed; 0 for other levels
string proposer             # robot that proposed it
string[] voters             # robots whose evidence contributed
float64 latency             # time from the first evidence or proposal until this robot knew the answer, s
string reason               # explanation if the status is not DECIDED
uint32 robots               # number of robots whose evidence contributed; 0 for proposed values
float32 oldest_age          # age at `stamp` of the oldest belief in the evidence that last supported
                            # the decision, s; -1: unknown on this robot, or a proposed value
float32 spread              # disagreement: root mean square distance of the robots' distributions
                            # from their mean, 0..1; -1: unknown, as for levels other than fused
