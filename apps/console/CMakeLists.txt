# Bundles the web console and embeds it in one object file, which only the program `troupe` links.
option(TROUPE_CONSOLE "Embed the web console in troupe; needs esbuild, Chart.js and jsdiff" ${PROJECT_IS_TOP_LEVEL})

set(files)
if(TROUPE_CONSOLE)
  find_program(TROUPE_ESBUILD esbuild)
  find_file(TROUPE_CHART_JS chart.mjs PATHS /usr/share/javascript/chart.js NO_DEFAULT_PATH)
  find_file(TROUPE_JSDIFF index.mjs PATHS /usr/share/nodejs/diff/lib NO_DEFAULT_PATH)
  if(NOT TROUPE_ESBUILD OR NOT TROUPE_CHART_JS OR NOT TROUPE_JSDIFF)
    message(FATAL_ERROR "The console needs esbuild, Chart.js and jsdiff. ${PROJECT_SOURCE_DIR}/deploy/setup installs "
      "them; -DTROUPE_CONSOLE=OFF builds troupe without the console.")
  endif()

  set(bundle ${CMAKE_CURRENT_BINARY_DIR}/main.js ${CMAKE_CURRENT_BINARY_DIR}/style.css)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.ts *.css tsconfig.json)
  add_custom_command(OUTPUT ${bundle}
    COMMAND ${TROUPE_ESBUILD} main.ts style.css --bundle --minify --format=esm --target=es2022 --legal-comments=eof
      --alias:chart.js=${TROUPE_CHART_JS} --alias:diff=${TROUPE_JSDIFF} --log-level=warning
      --outdir=${CMAKE_CURRENT_BINARY_DIR}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
    DEPENDS ${sources} ${TROUPE_ESBUILD} ${TROUPE_CHART_JS} ${TROUPE_JSDIFF}
    COMMENT "Bundling the console"
    VERBATIM)
  set(files ${CMAKE_CURRENT_SOURCE_DIR}/index.html ${CMAKE_CURRENT_SOURCE_DIR}/icon.svg ${bundle})

  # The licences of the bundled libraries require their notices in every distribution of the program.
  include(GNUInstallDirs)
  foreach(package libjs-chart.js node-diff)
    install(FILES /usr/share/doc/${package}/copyright DESTINATION ${CMAKE_INSTALL_DOCDIR}/licenses
      RENAME ${package}.copyright OPTIONAL)
  endforeach()
endif()

set(embedded ${CMAKE_CURRENT_BINARY_DIR}/embedded_files.cpp)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} "-DFILES=${files}" -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS embed.cmake ${files}
  VERBATIM)

add_library(troupe_console_files STATIC ${embedded})
set_target_properties(troupe_console_files PROPERTIES UNITY_BUILD OFF)
target_include_directories(troupe_console_files PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_options(troupe_console_files PRIVATE ${TROUPE_WARNINGS})
