# cmake -DOUTPUT=embedded_files.cpp -DFILES=a;b -P embed.cmake
# Writes the definition of embedded_files(): each file as it is and compressed with gzip.
cmake_minimum_required(VERSION 4.4)

set(type.css "text/css; charset=utf-8")
set(type.html "text/html; charset=utf-8")
set(type.js "text/javascript; charset=utf-8")
set(type.svg "image/svg+xml")

# Sets OUT to a std::string_view literal with the bytes of FILE.
function(literal_of out file)
  file(READ ${file} hex HEX)
  string(REGEX REPLACE ".." "\\\\x\\0" escaped "${hex}")
  set(${out} "\"${escaped}\"sv" PARENT_SCOPE)
endfunction()

set(rows "")
foreach(file IN LISTS FILES)
  cmake_path(GET file FILENAME name)
  cmake_path(GET file EXTENSION LAST_ONLY extension)
  file(SHA1 ${file} hash)
  # -n leaves the time stamp out, so that the build is reproducible.
  execute_process(COMMAND gzip -9nc ${file} OUTPUT_FILE ${OUTPUT}.gz COMMAND_ERROR_IS_FATAL ANY)
  literal_of(content ${file})
  literal_of(gzipped ${OUTPUT}.gz)
  string(APPEND rows "    {\"${name}\", \"${type${extension}}\", \"${hash}\",\n     ${content},\n     ${gzipped}},\n")
endforeach()
file(REMOVE ${OUTPUT}.gz)

file(WRITE ${OUTPUT} "#include \"apps/console/embedded_files.hpp\"

#include <initializer_list>

std::span<const troupe::console_file> troupe::console::embedded_files() {
  using namespace std::string_view_literals;
  static const std::initializer_list<console_file> files{
${rows}  };
  return files;
}
")
