# Whole clusters in simulation. The long cases run a hundred thousand seeds, in about an hour on two cores.
troupe_test(simulation_test SOURCES *_test.cpp handover.cpp ALONE handover.cpp LINKS troupe_lab_parts
  ISOLATED LONG_CASES clusters/many_seeds*:*long_simulation*:long_handovers*:long_overload*:long_topolog* COST 15)
