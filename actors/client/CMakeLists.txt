add_subdirectory(dial)
add_subdirectory(transport)
add_subdirectory(recipes)
add_subdirectory(api)
