troupe_library(troupe_api ACTORS SOURCES gateway/*.cpp service/*.cpp
  LINKS troupe_auth troupe_edge troupe_peer troupe_storage)

# The v2 routes, locks and elections, which are clients of the service.
troupe_library(troupe_api_adapters ACTORS QUICK SOURCES recipe/*.cpp v2/*.cpp LINKS troupe_api)
