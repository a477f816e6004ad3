# find_package(kathikon) defines two targets: kathikon::kathikon (the shared library) and
# kathikon::static. `make install` fills in the path of the headers, relative to this directory.
get_filename_component(_kathikon_here "${CMAKE_CURRENT_LIST_DIR}" REALPATH)
get_filename_component(_kathikon_lib "${_kathikon_here}/../.." ABSOLUTE)
get_filename_component(_kathikon_include "${_kathikon_here}/@INCLUDE@" ABSOLUTE)

if(NOT TARGET kathikon::kathikon)
  add_library(kathikon::kathikon SHARED IMPORTED)
  set_target_properties(kathikon::kathikon PROPERTIES
    IMPORTED_LOCATION "${_kathikon_lib}/libkathikon.so"
    IMPORTED_SONAME libkathikon.so.1
    INTERFACE_INCLUDE_DIRECTORIES "${_kathikon_include}")
  add_library(kathikon::static STATIC IMPORTED)
  set_target_properties(kathikon::static PROPERTIES
    IMPORTED_LOCATION "${_kathikon_lib}/libkathikon.a"
    INTERFACE_INCLUDE_DIRECTORIES "${_kathikon_include}"
    INTERFACE_LINK_LIBRARIES "xxhash;lz4;uv;gnutls;pthread")
endif()
