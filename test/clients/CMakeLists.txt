include(${PROJECT_SOURCE_DIR}/test/support/PythonTest.cmake)

troupe_python_test(live_clients SCRIPT live_clients_test.py ARGUMENTS $<TARGET_FILE:troupe>
  LABELS long TIMEOUT 900)
troupe_python_test(go_client SCRIPT go_client_test.py ARGUMENTS $<TARGET_FILE:troupe> --rounds 50
  LABELS long TIMEOUT 900)
troupe_python_test(kube_apiserver SCRIPT kube_apiserver_test.py ARGUMENTS $<TARGET_FILE:troupe>
  LABELS long TIMEOUT 900)
set_tests_properties(kube_apiserver PROPERTIES SKIP_RETURN_CODE 77)
