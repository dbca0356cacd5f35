# The Debian packages, one per install component. deploy/package configures this project, which compiles nothing, with
# VERSION, REVISION, MAINTAINER, ARCHITECTURE, EMULATOR and STAGE. STAGE has Troupe's installed components, the man
# pages and the output of private_runtime.py. EMULATOR runs the programs of a cross build, and is otherwise empty.
cmake_minimum_required(VERSION 4.4)
project(troupe VERSION ${VERSION} LANGUAGES NONE)

set(programs ${STAGE}/programs/usr)
set(runtime ${STAGE}/runtime)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
set(this_version "(= ${VERSION}-${REVISION})")

string(TIMESTAMP DATE "%a, %d %b %Y %H:%M:%S +0000" UTC)
configure_file(changelog.in ${generated}/changelog.Debian @ONLY)
execute_process(COMMAND gzip -9nf ${generated}/changelog.Debian COMMAND_ERROR_IS_FATAL ANY)

# debian_package(NAME SUMMARY text DESCRIPTION text [FIELD value]... [PROGRAMS name...])
# Declares a package, and adds the programs with their man pages. A FIELD is one of those in `fields`.
function(debian_package name)
  set(fields SECTION ARCHITECTURE DEPENDS RECOMMENDS PROVIDES CONFLICTS REPLACES)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "SUMMARY;DESCRIPTION;${fields}" PROGRAMS)
  string(TOUPPER CPACK_DEBIAN_${name} prefix)
  set(${prefix}_PACKAGE_NAME ${name} PARENT_SCOPE)
  set(${prefix}_DESCRIPTION "${ARG_SUMMARY}
Troupe is a distributed, strongly consistent key-value store and a drop-in
replacement for etcd.

${ARG_DESCRIPTION}" PARENT_SCOPE)
  foreach(field IN LISTS fields)
    if(ARG_${field})
      set(${prefix}_PACKAGE_${field} "${ARG_${field}}" PARENT_SCOPE)
    endif()
  endforeach()
  # A directory named after the package has its maintainer scripts.
  file(GLOB control_files ${CMAKE_CURRENT_SOURCE_DIR}/${name}/*)
  set(${prefix}_PACKAGE_CONTROL_EXTRA "${control_files}" PARENT_SCOPE)
  if(control_files)
    set(${prefix}_PACKAGE_CONTROL_STRICT_PERMISSION ON PARENT_SCOPE)
  endif()

  install(FILES copyright ../../NOTICE ${generated}/changelog.Debian.gz
    DESTINATION usr/share/doc/${name} COMPONENT ${name})
  # Debian's libstdc++ may be older than the compiler's. A copy per package keeps each installable alone.
  if(ARG_PROGRAMS AND EXISTS ${runtime})
    install(DIRECTORY ${runtime}/lib/ DESTINATION usr/lib/${name} COMPONENT ${name})
    install(FILES ${runtime}/gcc-runtime.copyright DESTINATION usr/share/doc/${name} COMPONENT ${name})
  endif()
  foreach(program IN LISTS ARG_PROGRAMS)
    file(COPY ${programs}/bin/${program} DESTINATION ${generated}/bin)
    if(EXISTS ${runtime})
      find_program(PATCHELF patchelf REQUIRED)
      execute_process(COMMAND ${PATCHELF} --set-rpath /usr/lib/${name} ${generated}/bin/${program}
        COMMAND_ERROR_IS_FATAL ANY)
    endif()
    install(PROGRAMS ${generated}/bin/${program} DESTINATION usr/bin COMPONENT ${name})
    install(DIRECTORY ${STAGE}/man/${program}/ DESTINATION usr/share/man/man1 COMPONENT ${name})
  endforeach()
endfunction()

# Adds the completion scripts that troupectl prints when it is called by the name COMMAND.
function(install_completion package command)
  file(CREATE_LINK ${programs}/bin/troupectl ${generated}/${command} SYMBOLIC)
  set(shells bash zsh fish)
  set(paths bash-completion/completions/${command} zsh/vendor-completions/_${command}
    fish/vendor_completions.d/${command}.fish)
  foreach(shell path IN ZIP_LISTS shells paths)
    execute_process(COMMAND env -i ${EMULATOR} ${generated}/${command} completion ${shell} OUTPUT_VARIABLE script
      COMMAND_ERROR_IS_FATAL ANY)
    if(shell STREQUAL zsh)
      # zsh loads the file on the first Tab, and the script alone only registers the function for later ones.
      string(APPEND script "_bash_complete -o default -F _${command}\n")
    endif()
    file(WRITE ${generated}/completion/${package}/${path} "${script}")
  endforeach()
  install(DIRECTORY ${generated}/completion/${package}/ DESTINATION usr/share COMPONENT ${package})
endfunction()

debian_package(troupe-server PROGRAMS troupe
  DEPENDS adduser
  RECOMMENDS troupectl
  SUMMARY "distributed key-value store compatible with etcd - server"
  DESCRIPTION "This package has the server, its systemd unit and the manual.")
# The units of a source installation have other paths.
file(READ ${programs}/lib/systemd/system/troupe.service unit)
string(REPLACE "\nExecStart=troupe\n" "\nExecStart=/usr/bin/troupe\n" unit "${unit}")
string(REPLACE "file:/usr/local/share/doc/troupe/" "man:troupe(1) file:/usr/share/doc/troupe-server/" unit "${unit}")
file(WRITE ${generated}/troupe.service "${unit}")
install(FILES ${generated}/troupe.service DESTINATION usr/lib/systemd/system COMPONENT troupe-server)
install(FILES troupe.default DESTINATION etc/default RENAME troupe COMPONENT troupe-server)
install(DIRECTORY ${programs}/share/doc/troupe/ DESTINATION usr/share/doc/troupe-server COMPONENT troupe-server)
install(DIRECTORY ${programs}/share/ DESTINATION usr/share COMPONENT troupe-server PATTERN doc EXCLUDE)

debian_package(troupectl PROGRAMS troupectl
  DEPENDS "adduser, libcurl4 (>= 7.88)"
  SUMMARY "distributed key-value store compatible with etcd - client"
  DESCRIPTION "This package has the command-line client, which also works with etcd.")
install_completion(troupectl troupectl)
file(READ ${programs}/lib/systemd/system/troupe-backup.service unit)
string(REPLACE "\nExecStart=" "\nExecStart=/usr/bin/" unit "${unit}")
string(REGEX REPLACE "file:/usr/local/[^\n]*" "man:troupectl(1)" unit "${unit}")
file(WRITE ${generated}/troupe-backup.service "${unit}")
install(FILES ${generated}/troupe-backup.service DESTINATION usr/lib/systemd/system COMPONENT troupectl)

debian_package(troupe-tools PROGRAMS troupe-bench troupe-lab
  SUMMARY "distributed key-value store compatible with etcd - tools"
  DESCRIPTION "This package has the load generator, the simulator and a test cluster with faults.")

debian_package(libtroupe-client
  SECTION libs
  SUMMARY "distributed key-value store compatible with etcd - client library"
  DESCRIPTION "This package has the shared client library, which also works with etcd.\nIt needs the libstdc++ of GCC 16.")
file(WRITE ${generated}/shlibs
  "libtroupe-client ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR} libtroupe-client ${this_version}\n")
file(WRITE ${generated}/triggers "activate-noawait ldconfig\n")
# CPack's strict permissions would make the triggers executable.
file(CHMOD ${generated}/shlibs ${generated}/triggers PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
set(CPACK_DEBIAN_LIBTROUPE-CLIENT_PACKAGE_CONTROL_EXTRA ${generated}/shlibs ${generated}/triggers)
install(DIRECTORY ${STAGE}/client/usr/ DESTINATION usr COMPONENT libtroupe-client)

debian_package(libtroupe-client-dev
  SECTION libdevel
  DEPENDS "libtroupe-client ${this_version}"
  CONFLICTS "libtroupe-dev (<< ${VERSION}-${REVISION})"
  REPLACES "libtroupe-dev (<< ${VERSION}-${REVISION})"
  SUMMARY "distributed key-value store compatible with etcd - C++ client"
  DESCRIPTION "This package has the headers, CMake package and pkg-config file of the shared\nclient library. They need GCC 16.")
install(DIRECTORY ${STAGE}/client_development/usr/ DESTINATION usr COMPONENT libtroupe-client-dev)
file(GLOB_RECURSE client_headers RELATIVE ${STAGE}/client_development ${STAGE}/client_development/*.hpp)
list(TRANSFORM client_headers PREPEND ${STAGE}/development/)
file(REMOVE ${client_headers})

# The libraries need the same development packages as the build, except those that only the programs use.
file(STRINGS ../packages.txt libraries REGEX "-dev$")
list(REMOVE_ITEM libraries libcurl4-openssl-dev libyaml-dev libzstd-dev)
list(JOIN libraries ", " libraries)
debian_package(libtroupe-dev
  SECTION libdevel
  DEPENDS "${libraries}, libtroupe-client-dev ${this_version}, pkg-config"
  SUMMARY "distributed key-value store compatible with etcd - C++ library"
  DESCRIPTION "This package has the headers, static libraries and CMake package for\nembedded nodes and clients. They need GCC 16 and CMake 4.4.")
install(DIRECTORY ${STAGE}/development/usr/ DESTINATION usr COMPONENT libtroupe-dev)

execute_process(COMMAND env -i ${EMULATOR} ${programs}/bin/troupe --version OUTPUT_VARIABLE versions
  COMMAND_ERROR_IS_FATAL ANY)
string(REGEX REPLACE "^etcd Version: ([0-9.]+).*" "\\1" etcd_version "${versions}")
debian_package(troupe-etcd
  ARCHITECTURE all
  DEPENDS "troupe-server ${this_version}, troupectl ${this_version}"
  PROVIDES "etcd-client (= ${etcd_version}), etcd-server (= ${etcd_version})"
  CONFLICTS "etcd-client, etcd-server"
  REPLACES "etcd-client, etcd-server"
  SUMMARY "distributed key-value store compatible with etcd - etcd's command names"
  DESCRIPTION "This package makes etcd run troupe, and etcdctl and etcdutl run troupectl.
It replaces etcd-server and etcd-client, but does not migrate etcd's data.
Migrate first: purging etcd-server deletes /var/lib/etcd.")
set(links ${generated}/links)
file(MAKE_DIRECTORY ${links}/bin ${links}/share/man/man1)
set(names etcd etcdctl etcdutl)
set(targets troupe troupectl troupectl)
foreach(name target IN ZIP_LISTS names targets)
  file(CREATE_LINK ${target} ${links}/bin/${name} SYMBOLIC)
  file(CREATE_LINK ${target}.1.gz ${links}/share/man/man1/${name}.1.gz SYMBOLIC)
endforeach()
install(DIRECTORY ${links}/ DESTINATION usr COMPONENT troupe-etcd)
install_completion(troupe-etcd etcdctl)
install_completion(troupe-etcd etcdutl)

set(CPACK_GENERATOR DEB)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_PACKAGING_INSTALL_PREFIX /)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE ${ARCHITECTURE})
set(CPACK_DEBIAN_PACKAGE_MAINTAINER "${MAINTAINER}")
set(CPACK_DEBIAN_PACKAGE_RELEASE ${REVISION})
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SOURCE troupe)
include(CPack)
