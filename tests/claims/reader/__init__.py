"""Says what the programs of a cluster do after hosts have gone silent, from the hosts' files, zones and addresses alone."""
