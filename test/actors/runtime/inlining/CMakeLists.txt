# Also built with the `tsan` preset, so it links little besides CAF.
troupe_test(inlining_test ACTORS SOURCES inlining_test.cpp instrumented_actor.cpp stress_test.cpp LINKS troupe_inlining)
