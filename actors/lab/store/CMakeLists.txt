# A Troupe cluster inside a run, and the client's simulated back end.
troupe_library(troupe_lab_store ACTORS COLD
  SOURCES actor_loop.cpp call_labels.cpp client_connection.cpp cluster_log.cpp member_channel.cpp simulated_cluster.cpp
    store.cpp tcp_connection.cpp
  LINKS fmt::fmt troupe_client troupe_embedded troupe_lab_core troupe_sim_cluster)

if(TROUPE_SANITIZE MATCHES undefined)
  # For a spawn without arguments, CAF binds a reference to a null pointer to an empty tuple.
  set_source_files_properties(actor_loop.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=null)
endif()
