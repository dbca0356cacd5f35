# The event loop, and the connection with its failover and login. It works on any channel.
troupe_library(troupe_client_transport
  SOURCES connection.cpp endpoint_selector.cpp login.cpp pending_request.cpp retry_rules.cpp thread_loop.cpp
  LINKS troupe_messages troupe_messages_proto troupe_status_table Threads::Threads)

# The gRPC channel. It needs no generated stubs: every call is generic.
troupe_library(troupe_client_grpc
  SOURCES grpc_calls.cpp grpc_channel.cpp tls_diagnosis.cpp
  LINKS troupe_client_transport troupe_dial)
target_link_libraries(troupe_client_grpc PRIVATE PkgConfig::troupe_grpc++)
