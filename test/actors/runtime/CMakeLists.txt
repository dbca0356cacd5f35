troupe_test(runtime_test SOURCES callbacks/*.cpp diagnostics/*.cpp load/*.cpp log/*.cpp port/*.cpp text/*.cpp tls/*.cpp LINKS peer_stand_in)

# A program of its own, because the `tsan` preset builds it too.
troupe_test(inlining_test ACTORS SOURCES inlining/*.cpp LINKS troupe_runtime)
