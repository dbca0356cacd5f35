# The simulated disk, without CAF.
troupe_library(troupe_sim_disk SOURCES core/simulated_disk.cpp LINKS troupe_storage_log)

# Virtual time, the scheduler and the network, which the protocol lab uses too.
troupe_library(troupe_sim_stage ACTORS SOURCES core/stage.cpp LINKS CAF::core troupe_sim_trace)
troupe_library(troupe_sim_trace
  SOURCES core/network.cpp core/trace.cpp chart/captions.cpp chart/image.cpp chart/page.cpp chart/painter.cpp chart/sequence.cpp
    chart/text.cpp chart/timeline.cpp chart/window.cpp ${CMAKE_CURRENT_BINARY_DIR}/chart_assets.cpp
  LINKS fmt::fmt)
set_target_properties(troupe_sim_trace PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
add_custom_command(OUTPUT chart_assets.cpp
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=chart_assets.cpp -P ${CMAKE_CURRENT_SOURCE_DIR}/chart/embed.cmake
  DEPENDS chart/embed.cmake chart/chart.css chart/page.css chart/page.html chart/page.js VERBATIM)

# The seed loop and the progress bar of troupe-lab and of the protocol lab.
troupe_library(troupe_sim_seeds SOURCES core/progress_bar.cpp core/seed_loop.cpp LINKS fmt::fmt Threads::Threads)

# A cluster of real cores on simulated machines.
troupe_library(troupe_sim_cluster ACTORS
  SOURCES cluster/bug_engines.cpp cluster/bug_seams.cpp cluster/bug_ways.cpp cluster/cluster.cpp cluster/cluster_checks.cpp cluster/cluster_faults.cpp
    cluster/cluster_letters.cpp cluster/cluster_recorder.cpp cluster/doors.cpp cluster/fault_script.cpp cluster/letters.cpp cluster/planted_bugs.cpp cluster/raft_oracle.cpp
    cluster/sim_node.cpp
  LINKS fmt::fmt troupe_messages_proto troupe_node_core troupe_sim_disk troupe_sim_stage troupe_storage_auth)
set_target_properties(troupe_sim_cluster PROPERTIES UNITY_BUILD_BATCH_SIZE 0)

# Troupe's own scenario on that cluster: clients, administrators and their checkers.
troupe_library(troupe_sim ACTORS
  SOURCES scenario/administrator.cpp scenario/auth_administrator.cpp scenario/clients.cpp scenario/handover.cpp scenario/kv_wire.cpp checks/permission_oracle.cpp
    scenario/run_timeline.cpp scenario/simulation.cpp scenario/watch_clients.cpp
  LINKS troupe_history_check troupe_sim_cluster troupe_watch_validator)

# What watch clients were promised, judged from the outside.
troupe_library(troupe_watch_validator SOURCES checks/watch_validator.cpp LINKS troupe_messages troupe_messages_proto
  troupe_storage_mvcc)

# What clients of the store were promised, judged from a recorded history.
troupe_library(troupe_history_check
  SOURCES checks/gap_search.cpp checks/history.cpp checks/kv_model.cpp checks/lease_check.cpp checks/linearizability.cpp checks/revision_makers.cpp checks/sightings.cpp
  LINKS troupe_messages troupe_storage_mvcc nlohmann_json::nlohmann_json)

if(TROUPE_SANITIZE MATCHES undefined)
  # CAF's mailbox, looked into from here, takes its end for a message before it compares the two.
  set_source_files_properties(cluster/cluster_checks.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=vptr)
endif()
