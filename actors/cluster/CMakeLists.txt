# Clusters in one process: <troupe/cluster.hpp>.
troupe_library(troupe_cluster COLD SOURCES cluster.cpp cluster_member.cpp leader_probe.cpp LINKS troupe_node_client)
