"""The wire format: serialization, and deserialization with every field validated."""
