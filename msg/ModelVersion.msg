# Parameters of a shared model: either the current ones or a candidate to evaluate. They are passed as
# a file, because both nodes of a robot use the same disk.

builtin_interfaces/Time stamp
string model                # name of the model in the model exchange
bool candidate              # true: only evaluate; false: decided by the swarm and to be used
uint32 revision             # revision of the decision on model/<name>; 0: the model file's own parameters
string parameters_hash      # hash that identifies the parameters (docs/model-exchange.md), hex
string architecture_hash    # hash of the initializers' names, types and shapes, hex
string file                 # .npz file with one array per initializer, keyed by name
string[] contributors       # robots whose contributions were merged
