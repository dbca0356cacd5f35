# The simulated disk, without CAF.
troupe_library(sim_disk SOURCES simulated_disk.cpp LINKS storage_log)

# A cluster of real cores on simulated machines.
troupe_library(sim ACTORS
  SOURCES administrator.cpp bug_engines.cpp bug_seams.cpp bug_ways.cpp clients.cpp cluster.cpp cluster_checks.cpp
    cluster_faults.cpp cluster_letters.cpp doors.cpp fault_script.cpp handover.cpp kv_wire.cpp letters.cpp network.cpp
    planted_bugs.cpp raft_oracle.cpp sim_node.cpp simulation.cpp stage.cpp timeline.cpp trace.cpp watch_clients.cpp
    auth_administrator.cpp permission_oracle.cpp
  LINKS fmt::fmt history_check messages_proto node sim_disk storage_auth watch_validator)

# What watch clients were promised, judged from the outside.
troupe_library(watch_validator SOURCES watch_validator.cpp LINKS messages messages_proto storage_mvcc)

# What clients of the store were promised, judged from a recorded history.
troupe_library(history_check
  SOURCES gap_search.cpp history.cpp kv_model.cpp lease_check.cpp linearizability.cpp revision_makers.cpp sightings.cpp
  LINKS messages storage_mvcc nlohmann_json::nlohmann_json)

if(TROUPE_SANITIZE MATCHES undefined)
  # CAF's mailbox, looked into from here, takes its end for a message before it compares the two.
  set_source_files_properties(cluster_checks.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=vptr)
endif()
