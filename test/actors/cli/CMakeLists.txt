troupe_test(cli_test SOURCES *_test.cpp LINKS troupe_cli)
