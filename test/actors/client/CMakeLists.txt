add_subdirectory(transport)
add_subdirectory(recipes)
add_subdirectory(api)
