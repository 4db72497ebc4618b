# A key of the replicated key-value store.

string key
uint8[] value
uint64 version              # number of changes since the key was created, from 1
uint64 created_index        # log index of the change that created the key
uint64 modified_index       # log index of its last change
uint64 lease                # the key is deleted when this lease ends; 0: none
