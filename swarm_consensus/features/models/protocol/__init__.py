"""
Sharing of model parameters between robots: description, quantization, chunking, transfer and
merging.

`architecture` describes a model's parameters, and `blobs` splits large values into
content-addressed chunks. `contributions` tracks each robot's updates, and `transfer` moves their
chunks. `quantise` and `merge` hold the arithmetic, which `model_work` applies to blobs. `exchange`
decides what to fetch and build to obtain the current version.
"""
