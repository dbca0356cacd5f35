troupe_test(net_test SOURCES *.cpp LINKS peer_stand_in)
