# The dependencies of Troupe's libraries. Used by the build and installed with the CMake package.

set(TROUPE_CAF_REMEDY "A program can have only one CAF: move it to CAF 0.17, or use another etcd client")
set(TROUPE_PROTOBUF_REMEDY
  "A program can have only one protobuf: build Troupe against yours, through FetchContent or by installing it again")

# Looks a package up unless the calling project already has TARGET. Appends to `missing` if it is not found.
macro(troupe_find_package target package)
  if(NOT TARGET ${target})
    find_package(${package} ${ARGN} QUIET)
    if(NOT TARGET ${target})
      list(APPEND missing ${package})
    endif()
  endif()
endmacro()

# Defines PkgConfig::troupe_NAME. The prefix keeps the target and its cache variables apart from the calling project's.
macro(troupe_find_module name module)
  if(PKG_CONFIG_FOUND)
    pkg_check_modules(troupe_${name} QUIET IMPORTED_TARGET ${module})
  endif()
  if(NOT TARGET PkgConfig::troupe_${name})
    list(APPEND missing ${module})
  endif()
endmacro()

# Sets OUT to the number that one of TARGET's headers defines as MACRO. Empty if there is none.
function(troupe_read_version out target macro)
  set(${out} "" PARENT_SCOPE)
  if(NOT TARGET ${target})
    return()
  endif()
  get_property(directories TARGET ${target} PROPERTY INTERFACE_INCLUDE_DIRECTORIES)
  list(TRANSFORM directories REPLACE "^\\$<BUILD_INTERFACE:(.*)>$" "\\1")
  foreach(directory IN LISTS directories)
    foreach(header IN LISTS ARGN)
      if(EXISTS "${directory}/${header}")
        file(STRINGS "${directory}/${header}" line REGEX "^#define ${macro} [0-9]+")
        if(line MATCHES " ([0-9]+)")
          set(${out} ${CMAKE_MATCH_1} PARENT_SCOPE)
          return()
        endif()
      endif()
    endforeach()
  endforeach()
endfunction()

# Defines the imported targets in the current directory, and sets OUT to the names of the missing packages, and
# troupe_missing_for_client to those of them that troupe::client needs. As a function, it keeps the variables of the
# lookups from the caller.
function(troupe_find_dependencies out)
  set(missing "")
  # The calling project's modules, such as a FindCAF.cmake of its own, may define other targets.
  set(CMAKE_MODULE_PATH "${CMAKE_CURRENT_FUNCTION_LIST_DIR}")

  troupe_find_package(Threads::Threads Threads)
  troupe_find_package(Boost::headers Boost 1.74 CONFIG)
  # CAF 0.18 has another API. The later checks are for a CAF that the calling project has found or builds.
  troupe_find_package(CAF::io CAF 0.17.6...<0.18 MODULE COMPONENTS core io)
  foreach(target CAF::core CAF::io)
    troupe_read_version(number ${target} CAF_VERSION caf/config.hpp caf/detail/build_config.hpp)
    if(number GREATER_EQUAL 1800)
      set(CAF_VERSION ${number})
    endif()
  endforeach()
  if(CAF_VERSION VERSION_GREATER_EQUAL 0.18)
    list(REMOVE_ITEM missing CAF)
    list(APPEND missing "CAF 0.17 (found ${CAF_VERSION}). ${TROUPE_CAF_REMEDY}")
  endif()
  troupe_find_package(fmt::fmt fmt CONFIG)
  troupe_find_package(nlohmann_json::nlohmann_json nlohmann_json CONFIG)
  troupe_find_package(OpenSSL::SSL OpenSSL)
  # Only the package of a current protobuf links Abseil. Debian's protobuf has none, and needs CMake's module.
  if(NOT TARGET protobuf::libprotobuf)
    find_package(Protobuf CONFIG QUIET NO_SYSTEM_ENVIRONMENT_PATH)
  endif()
  troupe_find_package(protobuf::libprotobuf Protobuf)
  troupe_read_version(number protobuf::libprotobuf GOOGLE_PROTOBUF_VERSION google/protobuf/stubs/common.h)
  set(troupe_protobuf_number "${number}" PARENT_SCOPE)

  # Optional: of the libraries, only troupe::lab needs it.
  if(NOT TARGET Boost::program_options)
    find_package(Boost 1.74 CONFIG QUIET COMPONENTS program_options)
  endif()

  find_package(PkgConfig QUIET)
  if(NOT PKG_CONFIG_FOUND)
    list(APPEND missing pkg-config)
  endif()
  troupe_find_module(isal libisal)
  troupe_find_module(nghttp2 libnghttp2)
  troupe_find_module(systemd libsystemd)

  # They are looked up in any case, because a project that asks for the client may link other targets too.
  list(JOIN missing ", " missing_for_client)
  set(troupe_missing_for_client "${missing_for_client}" PARENT_SCOPE)
  troupe_find_package(prometheus-cpp::core prometheus-cpp CONFIG COMPONENTS core)
  troupe_find_package(RocksDB::rocksdb-shared RocksDB CONFIG)
  # In 8.1 to 8.3.2, a read error during a compaction can drop data. From 10.6 on, allow_ingest_behind keeps every tombstone.
  if((RocksDB_VERSION VERSION_GREATER_EQUAL 8.1 AND RocksDB_VERSION VERSION_LESS 8.3.3)
      OR RocksDB_VERSION VERSION_GREATER_EQUAL 10.6)
    list(APPEND missing "RocksDB before 10.6, and not 8.1 to 8.3.2 (found ${RocksDB_VERSION})")
  endif()
  troupe_find_module(jemalloc jemalloc)
  troupe_find_module(lz4 liblz4)
  troupe_find_module(xcrypt libxcrypt)
  troupe_find_module(xxhash libxxhash)

  # For `troupe --version`.
  foreach(name CAF OPENSSL Protobuf RocksDB)
    set(troupe_${name}_VERSION "${${name}_VERSION}" PARENT_SCOPE)
  endforeach()
  list(JOIN missing ", " missing)
  set(${out} "${missing}" PARENT_SCOPE)
endfunction()
