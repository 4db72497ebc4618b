"""Language model support: tools that let an assistant read and, if granted, change the swarm."""
