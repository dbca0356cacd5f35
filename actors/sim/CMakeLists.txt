# The simulated disk, without CAF.
troupe_library(troupe_sim_disk SOURCES simulated_disk.cpp LINKS troupe_storage_log)

# Virtual time, the scheduler and the network, which the protocol lab uses too.
troupe_library(troupe_sim_stage ACTORS SOURCES stage.cpp LINKS CAF::core troupe_sim_trace)
troupe_library(troupe_sim_trace
  SOURCES network.cpp trace.cpp chart/captions.cpp chart/image.cpp chart/page.cpp chart/painter.cpp chart/sequence.cpp
    chart/text.cpp chart/timeline.cpp chart/window.cpp ${CMAKE_CURRENT_BINARY_DIR}/chart_assets.cpp
  LINKS fmt::fmt)
set_target_properties(troupe_sim_trace PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
add_custom_command(OUTPUT chart_assets.cpp
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=chart_assets.cpp -P ${CMAKE_CURRENT_SOURCE_DIR}/chart/embed.cmake
  DEPENDS chart/embed.cmake chart/chart.css chart/page.css chart/page.html chart/page.js VERBATIM)

# The seed loop and the progress bar of troupe-lab and of the protocol lab.
troupe_library(troupe_sim_seeds SOURCES progress_bar.cpp seed_loop.cpp LINKS fmt::fmt Threads::Threads)

# A cluster of real cores on simulated machines.
troupe_library(troupe_sim_cluster ACTORS
  SOURCES bug_engines.cpp bug_seams.cpp bug_ways.cpp cluster.cpp cluster_checks.cpp cluster_faults.cpp
    cluster_letters.cpp cluster_recorder.cpp doors.cpp fault_script.cpp letters.cpp planted_bugs.cpp raft_oracle.cpp
    sim_node.cpp
  LINKS fmt::fmt troupe_messages_proto troupe_node_core troupe_sim_disk troupe_sim_stage troupe_storage_auth)
set_target_properties(troupe_sim_cluster PROPERTIES UNITY_BUILD_BATCH_SIZE 0)

# Troupe's own scenario on that cluster: clients, administrators and their checkers.
troupe_library(troupe_sim ACTORS
  SOURCES administrator.cpp auth_administrator.cpp clients.cpp handover.cpp kv_wire.cpp permission_oracle.cpp
    run_timeline.cpp simulation.cpp watch_clients.cpp
  LINKS troupe_history_check troupe_sim_cluster troupe_watch_validator)

# What watch clients were promised, judged from the outside.
troupe_library(troupe_watch_validator SOURCES watch_validator.cpp LINKS troupe_messages troupe_messages_proto
  troupe_storage_mvcc)

# What clients of the store were promised, judged from a recorded history.
troupe_library(troupe_history_check
  SOURCES gap_search.cpp history.cpp kv_model.cpp lease_check.cpp linearizability.cpp revision_makers.cpp sightings.cpp
  LINKS troupe_messages troupe_storage_mvcc nlohmann_json::nlohmann_json)

if(TROUPE_SANITIZE MATCHES undefined)
  # CAF's mailbox, looked into from here, takes its end for a message before it compares the two.
  set_source_files_properties(cluster_checks.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=vptr)
endif()
