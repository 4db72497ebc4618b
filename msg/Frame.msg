# Unit of transport between robots: a typed header, an opaque batch and a signature over both
# (docs/wire.md). With keys, the batch and its signature are encrypted.
# All fields come from a peer and are validated before use.

uint8 VERSION=2

uint8 CLASS_ELECTION=0      # election and membership
uint8 CLASS_LOG=1           # replicated log
uint8 CLASS_AGREEMENT=2     # leaderless agreement
uint8 CLASS_BELIEF=3        # evidence about subjects
uint8 CLASS_BULK=4          # snapshots, models

uint8 version               # VERSION of the sender
uint8 traffic_class
uint64 swarm                # hash of the swarm name
string sender               # robot id
string to                   # robot id; empty: broadcast
uint64 incarnation          # boot number of the sender; increases with each boot
uint64 nonce                # random number drawn at boot; distinguishes robots with the same name
uint64 sequence             # sequence number of the sender's frames in this boot, from 1
uint8[] batch               # encoded messages; if encrypted, they follow their signature or MAC
uint8[] signature           # if encrypted, the seal; else a signature of all fields above, or empty
