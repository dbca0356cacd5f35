# Troupe as other projects use it.

troupe_test(host_program_test ACTORS SOURCES host_program_test.cpp LINKS troupe::node ISOLATED WAITS)

# The examples use no precompiled header, which would hide a missing include.
set(examples_directory ${PROJECT_SOURCE_DIR}/apps/examples)
add_subdirectory(${examples_directory} ${PROJECT_BINARY_DIR}/apps/examples)
get_directory_property(examples DIRECTORY ${examples_directory} BUILDSYSTEM_TARGETS)
foreach(example IN LISTS examples)
  target_compile_options(${example} PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
  troupe_python_test(example_${example} SCRIPT example_test.py
    ARGUMENTS ${examples_directory}/${example}.cpp $<TARGET_FILE:${example}>)
endforeach()
get_directory_property(examples DIRECTORY ${examples_directory}/lab BUILDSYSTEM_TARGETS)
foreach(example IN LISTS examples)
  target_compile_options(${example} PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
  target_link_options(${example} PRIVATE -Wl,--as-needed) # the default, except under sanitizers
  troupe_python_test(lab_example_${example} SCRIPT lab_examples_test.py ARGUMENTS $<TARGET_FILE:${example}>)
  troupe_python_test(lab_example_${example}_sweeps SCRIPT lab_examples_test.py
    ARGUMENTS $<TARGET_FILE:${example}> LABELS long)
  set_tests_properties(lab_example_${example}_sweeps PROPERTIES ENVIRONMENT TROUPE_FULL_SWEEPS=1)
endforeach()
set(examples accounts job_scheduler)
set(cases Accounts JobScheduler)
foreach(example case IN ZIP_LISTS examples cases)
  target_compile_options(${example} PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
  set(script SCRIPT mesh_examples_test.py ARGUMENTS $<TARGET_FILE:${example}>)
  troupe_python_test(mesh_${example}_processes ${script} ${case} WAITS COST 60)
  troupe_python_test(mesh_${example}_lab ${script} Lab)
  troupe_python_test(mesh_${example}_sweeps ${script} Lab LABELS long TIMEOUT 1800)
  set_tests_properties(mesh_${example}_sweeps PROPERTIES ENVIRONMENT TROUPE_FULL_SWEEPS=1)
endforeach()
target_compile_options(chat PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
troupe_python_test(mesh_chat_processes SCRIPT chat_example_test.py LABELS release
  ARGUMENTS $<TARGET_FILE:chat> $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)
add_executable(mesh_peer EXCLUDE_FROM_ALL mesh_peer/mesh_peer.cpp)
target_link_libraries(mesh_peer PRIVATE troupe::mesh)
target_compile_options(mesh_peer PRIVATE ${TROUPE_WARNINGS} ${TROUPE_TEST_OPTIMIZATION})
add_dependencies(long_tests mesh_peer)
troupe_python_test(mesh_releases_and_machines SCRIPT mesh_peer_test.py LABELS long SERIAL TIMEOUT 1800
  ARGUMENTS $<TARGET_FILE:mesh_peer> $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)
foreach(example leader_change paxos witness)
  troupe_python_test(lab_exhaustive_${example} SCRIPT lab_exhaustive_test.py ARGUMENTS $<TARGET_FILE:${example}>
    LABELS long TIMEOUT 1800)
endforeach()

# For the linter. package_test.py builds it with its own stubs.
add_library(beside_grpc OBJECT EXCLUDE_FROM_ALL beside_grpc.cpp)
target_link_libraries(beside_grpc PRIVATE troupe::client_shared messages_grpc)

if(TROUPE_SANITIZE OR NOT TROUPE_INSTALL)
  return()
endif()
set(arguments ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR} ${CMAKE_COMMAND} ${CMAKE_CXX_COMPILER})
troupe_python_test(package_installed SCRIPT package_test.py ARGUMENTS ${arguments} Installed TIMEOUT 900 COST 60)
troupe_python_test(package_shared_client SCRIPT package_test.py ARGUMENTS ${arguments} SharedClient COST 60)
troupe_python_test(package_headers_and_examples SCRIPT package_test.py ARGUMENTS ${arguments} InstalledSources
  LABELS long TIMEOUT 900)
troupe_python_test(package_subdirectory SCRIPT package_test.py ARGUMENTS ${arguments} Subdirectory)
troupe_python_test(package_own_protobuf SCRIPT package_test.py ARGUMENTS ${arguments} OwnProtobuf
  LABELS long SERIAL TIMEOUT 1800)
troupe_python_test(package_fetch_content SCRIPT package_test.py ARGUMENTS ${arguments} Fetched
  LABELS release SERIAL TIMEOUT 7200)
troupe_python_test(package_fetch_content_optimized SCRIPT package_test.py ARGUMENTS ${arguments} FetchedOptimized
  LABELS long SERIAL TIMEOUT 7200)

troupe_python_test(package_man_pages SCRIPT man_pages_test.py
  ARGUMENTS ${PROJECT_SOURCE_DIR}/deploy/packaging/man_pages.py
    $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl> $<TARGET_FILE:troupe-bench> $<TARGET_FILE:troupe-lab>)
troupe_python_test(package_debian SCRIPT debian_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}
  LABELS release TIMEOUT 3600 DOWNLOADS)
troupe_python_test(package_sources SCRIPT sources_test.py)
troupe_python_test(package_tarball SCRIPT tarball_test.py ARGUMENTS ${PROJECT_BINARY_DIR}
  LABELS long TIMEOUT 900 DOWNLOADS)
troupe_python_test(package_systemd SCRIPT systemd_test.py ARGUMENTS ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}
  LABELS long TIMEOUT 3600 DOWNLOADS)
