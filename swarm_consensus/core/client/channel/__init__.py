"""The local channel: requests of programs on the same host, over a Unix socket."""
