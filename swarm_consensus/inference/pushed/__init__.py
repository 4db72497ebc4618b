"""The side of `swarm models push` in inference_node; `features/rollout/` has the swarm's."""
