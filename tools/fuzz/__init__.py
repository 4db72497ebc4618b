"""Coverage-guided fuzzing of our decoders; see "Fuzzing" in docs/development.md."""
