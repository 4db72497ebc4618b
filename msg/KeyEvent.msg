# A change to a key of the replicated key-value store. Each robot publishes it when it applies it.

uint8 PUT=1
uint8 DELETED=2
uint8 EXPIRED=3             # the key's lease expired
uint8 COMPACTED=4           # not a change: a snapshot replaced the changes before `index`; read the range

builtin_interfaces/Time stamp   # when this robot published the event
uint64 sequence             # sequence number of this robot's events since activation, from 1
uint8 kind
string key
uint8[] value               # new value for PUT; otherwise empty
uint64 version              # version of the key after the change; 0: deleted
uint64 index                # log index of the change; for COMPACTED, the index at which events resume
