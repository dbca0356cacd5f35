#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::options {

/// Limits on a YAML document. Bytes and nodes count as if every alias were written out.
inline constexpr std::size_t max_yaml_bytes = std::size_t{1} << 20;
inline constexpr std::size_t max_yaml_nodes = 10'000;
inline constexpr std::size_t max_yaml_depth = 32;

/// A value in a YAML document. An alias shares the node of its anchor.
struct yaml_node {
  enum class kind : std::uint8_t { null, scalar, sequence, mapping };

  kind type = kind::null;
  /// Counts from 1.
  std::size_t line = 0;
  /// A scalar as written. Whether it is a number or a boolean is up to the reader.
  std::string text;
  /// The scalar is a literal (`|`) or folded (`>`) block.
  bool is_block = false;
  /// The items of a sequence, or the keys and values of a mapping in turn.
  std::vector<std::shared_ptr<const yaml_node>> children;
};

/// The first document of a YAML text.
struct yaml_document {
  /// Never null.
  std::shared_ptr<const yaml_node> root;
  /// The line at which text follows the document, or 0. That text is not read.
  std::size_t ignored_from_line = 0;
};

/// A syntax error, a wrong encoding or an exceeded limit.
class yaml_error : public std::runtime_error {
public:
  yaml_error(std::size_t line, const std::string& text) : std::runtime_error{text}, line{line} {}

  /// 0 if the error concerns the whole text.
  std::size_t line;
};

/// Parses YAML 1.1 or JSON, in UTF-8, or in UTF-16 with a byte order mark. @throws yaml_error
yaml_document parse_yaml(std::string_view text);

} // namespace troupe::options
