"""The configuration, inputs and outputs of a runtime, which the layers below it also use."""
