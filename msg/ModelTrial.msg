# Result of an inference_node's trial of the parameters in a ModelVersion.

builtin_interfaces/Time stamp
string robot
string node                 # name of the inference_node, with its namespace
string model                # name of the model in the model exchange
bool candidate              # the parameters were only evaluated
uint32 revision
string parameters_hash      # hex
bool accepted               # the parameters run and are good enough; in use unless `candidate` is set
string reason               # explanation if not accepted
string model_hash           # SHA-256 of the ONNX model now in use, hex
float64 accuracy            # accuracy on the held-out batch, 0..1; NaN without a batch
float64 accuracy_before     # accuracy of the previous parameters on that batch; NaN without a batch
