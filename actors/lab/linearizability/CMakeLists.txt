troupe_library(troupe_lab_linearizability ACTORS SOURCES linearizability.cpp order_search.cpp LINKS CAF::core)
