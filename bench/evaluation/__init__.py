"""`make evaluation`: the benchmarks behind docs/performance.md, and the code that writes it."""
