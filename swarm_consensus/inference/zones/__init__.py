"""What a camera sees of the zones that subjects ask about (docs/zones.md)."""
