"""
Demo in which robots read handwritten signs together and the leader is killed halfway.

It ends with one subject that follows live cameras (`live.py`).

Nothing is mocked: the digits are scikit-learn's 1,797 scans, the model is trained here and runs in
each robot's inference_node, and the robots are processes that agree over DDS. The demo only shows
the signs, subscribes to results, kills the leader and keeps score. `search/` is a second demo in a
simulated world (`swarm sim`).
"""
