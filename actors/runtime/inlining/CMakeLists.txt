# Inline execution. An actor that only opts in (opt_in.hpp) need not link this.
troupe_library(troupe_inlining ACTORS SOURCES multiplexer.cpp run_queue.cpp scheduler.cpp LINKS CAF::io)
