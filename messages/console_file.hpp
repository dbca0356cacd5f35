#pragma once

#include <string_view>

namespace troupe {

/// One file of the web console. The bytes must outlive the node that serves it.
struct console_file {
  /// The path below /console/.
  std::string_view name;
  std::string_view content_type;
  /// A hash of `content`, for its ETag.
  std::string_view hash;
  std::string_view content;
  std::string_view gzipped;
};

} // namespace troupe
