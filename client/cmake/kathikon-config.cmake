# find_package(kathikon) defines two targets: kathikon::kathikon (the shared library) and
# kathikon::static. `make install` fills in the path of the headers, relative to this directory.
cmake_policy(VERSION 4.4)
if(TARGET kathikon::kathikon)
  return()
endif()

block()
  file(REAL_PATH ../.. lib BASE_DIRECTORY "${CMAKE_CURRENT_LIST_DIR}")
  file(REAL_PATH "@INCLUDE@" include BASE_DIRECTORY "${CMAKE_CURRENT_LIST_DIR}")

  add_library(kathikon::kathikon SHARED IMPORTED)
  set_target_properties(kathikon::kathikon PROPERTIES
    IMPORTED_LOCATION "${lib}/libkathikon.so"
    IMPORTED_SONAME libkathikon.so.1
    INTERFACE_INCLUDE_DIRECTORIES "${include}")
  add_library(kathikon::static STATIC IMPORTED)
  set_target_properties(kathikon::static PROPERTIES
    IMPORTED_LOCATION "${lib}/libkathikon.a"
    INTERFACE_INCLUDE_DIRECTORIES "${include}"
    INTERFACE_LINK_LIBRARIES "xxhash;lz4;uv;gnutls;pthread")
endblock()
