troupe_test(recipe_core_test
  SOURCES election_test.cpp lock_test.cpp permissions_test.cpp
  LINKS troupe_recipe_core troupe_kv_apply troupe_range_query)
set_target_properties(recipe_core_test PROPERTIES UNITY_BUILD ON) # as recipe_core

troupe_test(recipe_service_test ACTORS
  SOURCES recipe_service_test.cpp
  LINKS troupe_recipe)

if(TARGET troupe)
  troupe_python_test(recipes SCRIPT recipes_test.py ARGUMENTS $<TARGET_FILE:troupe> ${ETCD_PROGRAM} WAITS COST 10)
  troupe_python_test(recipes_on_a_follower SCRIPT recipes_test.py ARGUMENTS $<TARGET_FILE:troupe> ${ETCD_PROGRAM}
    MEMBERS 3 WAITS COST 20)
endif()
