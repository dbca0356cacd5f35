troupe_python_test(live_clients SCRIPT live_clients_test.py ARGUMENTS $<TARGET_FILE:troupe>
  LABELS long TIMEOUT 900 DOWNLOADS)
troupe_python_test(go_client SCRIPT go_client_test.py ARGUMENTS $<TARGET_FILE:troupe> --rounds 50
  LABELS release TIMEOUT 900 DOWNLOADS)
troupe_python_test(go_client_relay SCRIPT go_client_test.py ARGUMENTS $<TARGET_FILE:troupe> --rounds 20 --relays
  LABELS long TIMEOUT 900 DOWNLOADS)
troupe_test_program(recipe_peer SOURCES recipe_peer.cpp LINKS troupe_client)
troupe_python_test(go_recipes SCRIPT go_recipes_test.py
  ARGUMENTS $<TARGET_FILE:recipe_peer> $<TARGET_FILE:troupe> ${ETCD_PROGRAM} LABELS release TIMEOUT 900 DOWNLOADS)
troupe_test_program(matrix_driver SOURCES matrix/driver.cpp LINKS troupe_client)
set(matrix SCRIPT matrix/matrix_test.py ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:slow_syncs> $<TARGET_FILE:matrix_driver>)
troupe_python_test(client_matrix_sample ${matrix} WAITS COST 25)
troupe_python_test(client_matrix ${matrix} ${CMAKE_CURRENT_BINARY_DIR}/matrix LABELS long SERIAL TIMEOUT 2400 DOWNLOADS)
set(programs $<TARGET_FILE:troupe> $<TARGET_FILE:troupectl>)
troupe_python_test(proxies SCRIPT proxies_test.py ARGUMENTS ${programs} LABELS release TIMEOUT 900)
troupe_python_test(kube_apiserver SCRIPT kube_apiserver_test.py ARGUMENTS ${programs} Kubernetes
  LABELS release TIMEOUT 900)
troupe_python_test(kube_apiserver_relay SCRIPT kube_apiserver_test.py ARGUMENTS ${programs} BehindRelay
  LABELS long TIMEOUT 900)
troupe_python_test(kube_apiserver_restarts SCRIPT kube_apiserver_test.py ARGUMENTS ${programs} RollingRestarts
  LABELS long TIMEOUT 900)
troupe_python_test(kube_apiserver_upgrade SCRIPT kube_apiserver_test.py ARGUMENTS ${programs} Upgrade
  LABELS long SERIAL TIMEOUT 7200)
troupe_python_test(kube_apiserver_runaway SCRIPT kube_apiserver_test.py ARGUMENTS ${programs} Runaway
  LABELS long TIMEOUT 900)
troupe_python_test(kube_apiserver_full_folder SCRIPT kube_apiserver_test.py ARGUMENTS ${programs} FullFolder
  LABELS long)
troupe_python_test(kube_apiserver_migration SCRIPT kube_apiserver_test.py ARGUMENTS ${programs} Migration
  LABELS long TIMEOUT 900)
troupe_python_test(kube_apiserver_events SCRIPT kube_apiserver_test.py ARGUMENTS ${programs} Events
  LABELS release TIMEOUT 900)
troupe_python_test(kube_apiserver_lists SCRIPT matrix/kubernetes_test.py
  ARGUMENTS $<TARGET_FILE:troupe> $<TARGET_FILE:slow_syncs> LABELS long TIMEOUT 900)

# add_client_example(LANGUAGE [options of troupe_test_properties]): the program in apps/examples/clients.
function(add_client_example language)
  string(TOLOWER ${language} name)
  troupe_python_test(client_example_${name} SCRIPT examples_test.py
    ARGUMENTS $<TARGET_FILE:troupe> ${language} ${CMAKE_CURRENT_BINARY_DIR}/${name} ${ARGN})
endfunction()
add_client_example(curl WAITS)
add_client_example(Python WAITS LABELS release DOWNLOADS)
add_client_example(Go LABELS long TIMEOUT 900 DOWNLOADS)
add_client_example(Java LABELS long TIMEOUT 900 DOWNLOADS)
