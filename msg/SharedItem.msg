# One typed item under a shared-state key. A key can hold one item of each type.

uint8 REGISTER=1            # last-writer-wins register: its value
uint8 MULTI=2               # multi-value register: all values that were written concurrently
uint8 GROW_SET=3            # grow-only set: its elements
uint8 ADD_SET=4             # add-wins set: its elements
uint8 COUNTER=5             # counter: `count`

string key
uint8 kind
SharedValue[] values        # sorted
int64 count
