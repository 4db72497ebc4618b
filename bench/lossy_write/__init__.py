"""A write on a follower under packet loss, beside etcd and PySyncObj (`ONLY=lossy_write`)."""
