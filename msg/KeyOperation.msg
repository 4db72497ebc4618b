# One operation of a transaction on the key-value store, with its preconditions.

uint8 PUT=1                 # set `key` to `value`, and attach it to `lease` unless that is 0
uint8 DELETE=2              # delete `key` if it exists
uint8 CHECK=3               # only check the preconditions

int64 ANY=-1

uint8 operation
string key
uint8[] value
uint64 lease                # 0: none
int64 expected_version -1   # required version of the key; 0: the key must not exist
int64 expected_index -1     # required log index of the key's last change
bool expect_value           # if true, the key's value must equal `expected_value`
uint8[] expected_value
