# The client's side of watches: streams of clients, their watchers, and the position of each.
troupe_library(troupe_watch_session ACTORS
  SOURCES session/session.cpp watcher/subscriber.cpp session/watch_service.cpp watcher/watcher.cpp
  LINKS troupe_answer_router troupe_failure troupe_messages_caf troupe_watch_session_core troupe_watch_train)

# Runs actors that are woken together as one scheduler job.
troupe_library(troupe_watch_train ACTORS
  SOURCES watcher/job_train.cpp
  LINKS troupe_failure troupe_messages_caf troupe_watch_session_core)

# The decisions of these; pure.
troupe_library(troupe_watch_session_core
  SOURCES cursor.cpp watcher/packed_interest.cpp remote/remote_flow.cpp watcher/response_encoding.cpp
    session/session_core.cpp session/session_budget.cpp watcher/session_messages.cpp session/session_progress.cpp
    session/session_permissions.cpp session/session_authority.cpp
  LINKS troupe_auth_audit troupe_kv_checks troupe_messages troupe_messages_proto troupe_port_output troupe_storage_auth
    troupe_storage_mvcc)

# Watches as remote actors: the port of a node, and what a program needs that connects to it.
troupe_library(troupe_watch_remote ACTORS
  SOURCES remote/remote_face.cpp remote/remote_port.cpp remote_subscription.cpp remote/remote_watcher.cpp
    remote/authenticator.cpp
  LINKS CAF::io troupe_auth_audit troupe_failure troupe_log troupe_messages_caf troupe_port_system troupe_storage_auth
    troupe_watch_session_core)

# What has changed, to whoever wants to hear of it: the hub and the history.
troupe_library(troupe_watch_hub ACTORS
  SOURCES history/history.cpp hub/watch_hub.cpp
  LINKS troupe_failure troupe_messages_caf troupe_watch_hub_core troupe_watch_train)

# The decisions of these; pure.
troupe_library(troupe_watch_hub_core
  SOURCES events/event_encoding.cpp history/history_block.cpp history/history_core.cpp hub/hub_plan.cpp
    hub/interest_index.cpp hub/range_tree.cpp
  LINKS troupe_messages troupe_storage_mvcc)
