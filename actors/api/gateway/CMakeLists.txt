# The JSON gateway of the client port; `troupe_gateway_core` decides, `troupe_gateway` acts.
troupe_library(troupe_gateway_core
  SOURCES routes.cpp json_body.cpp json_objects.cpp request_json.cpp transcoder.cpp gateway_core.cpp
  LINKS troupe_edge_connection troupe_messages troupe_messages_proto nlohmann_json::nlohmann_json OpenSSL::Crypto)
troupe_library(troupe_gateway ACTORS SOURCES gateway_actor.cpp LINKS troupe_gateway_core troupe_failure
  troupe_messages_caf)
