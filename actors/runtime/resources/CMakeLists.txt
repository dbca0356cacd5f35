# The CPUs and memory that the process may use, and the defaults that follow from them.
troupe_library(troupe_resources COLD SOURCES cgroup.cpp thread_defaults.cpp)
